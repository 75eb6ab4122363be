package raftset

import (
	"encoding/binary"
	"os"
	"testing"

	"github.com/quorate/quorate/internal/base/durable"
	"github.com/quorate/quorate/raftset/logstore"
)

// Files that these tests damage: the list of segments in logDir, and the frames
// of a segment.
const (
	segmentsFile     = "segments"
	segmentHeaderLen = 32
	frameHeaderLen   = 8

	frameEntry  = 1
	frameIndex  = 2
	frameCommit = 3
)

// segmentEnd returns where the last batch of a segment ends, and whether it
// seals the segment.
func segmentEnd(t *testing.T, path string) (end int64, sealed bool) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	indexed := false
	for at := segmentHeaderLen; at+frameHeaderLen <= len(data); at += frameHeaderLen {
		switch data[at] {
		case frameEntry, frameIndex:
			indexed = indexed || data[at] == frameIndex
			at += int(binary.LittleEndian.Uint32(data[at+4:])+7) &^ 7
		case frameCommit:
			end, sealed = int64(at+frameHeaderLen), indexed
		default:
			return end, sealed
		}
	}
	return end, sealed
}

// testFiles returns the vote, mark and log of testReplica.
func testFiles(dir string) *logstore.Files {
	return &logstore.Files{Dir: replicaPath(dir), Set: testSet, Replica: testReplica, Publish: durable.WriteFile}
}
