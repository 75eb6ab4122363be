package raftset

import (
	"fmt"
	"path/filepath"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/raftset/logstore"
)

// SpareFile is the name of the host's durable.Spare. It lies beside the
// replicas' directories.
const SpareFile = "spare"

// Names inside a replica's directory.
const (
	manifestFile = "manifest"
	voteFile     = logstore.VoteFile
	lowWaterFile = logstore.MarkFile
	logDir       = logstore.LogDir

	// heldFile is there while a replica whose disk went back in time has not
	// caught up. It is empty.
	heldFile = "held"
	// doubtedFile is there until a replica has compared its log with the others',
	// after one of their disks went back in time. It is empty.
	doubtedFile = "doubted"

	// quarantineSuffix ends the name of a directory that was taken out of
	// service; reasonFile in it says why.
	quarantineSuffix = ".quarantined"
	reasonFile       = "reason"
	// divergedFile is in such a directory if the reason wraps ErrDiverged. In a
	// directory in service it has the reason, and the next Open quarantines it.
	divergedFile = "diverged"

	// joiningSuffix ends the name of a directory that Join is still making.
	joiningSuffix = ".joining"
)

// replicaDir is the directory of one replica.
func replicaDir(dir string, set quorate.ReplicaSetID, replica quorate.ReplicaID) string {
	return filepath.Join(dir, fmt.Sprintf("%d-%d", set, replica))
}
