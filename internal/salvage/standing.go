package salvage

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/raftset"
)

// Standing is what the metadata make of a replica's files.
type Standing int

const (
	// InUse means that the node serves the files, or gives them up by itself.
	InUse Standing = iota
	// Quarantined means that the replica does not run, and is not replaced yet.
	Quarantined
	// Kept means that the replica was given up, and its files are in KeptDir.
	Kept
	// Unknown means that the metadata have no such replica on this node.
	Unknown
	// SealedSince means that the replica is sealed, and the metadata have its set as open.
	SealedSince
)

// Standing judges a replica in a node's data directory by its set's record, which may be nil.
func (r Replica) Standing(node quorate.NodeID, set *metasvc.ReplicaSet) Standing {
	if r.Entry != "" {
		return Kept
	}
	if set == nil {
		return Unknown
	}
	self := metasvc.Member{Node: node, Replica: r.ID}
	joining, _, _ := set.MemberChange()
	switch {
	case self != joining && !slices.Contains(set.Members, self) && !slices.Contains(set.Left, self):
		return Unknown
	case strings.HasSuffix(r.Log, quarantineSuffix):
		return Quarantined
	case r.IsSealedSince(set):
		return SealedSince
	}
	return InUse
}

// IsSealedSince reports whether a replica has given up its log for a sealed file, although its set's
// record has no seal. That happens when metadata from before the seal are restored.
func (r Replica) IsSealedSince(set *metasvc.ReplicaSet) bool {
	return set.Sealed == nil && r.Log == "" && slices.ContainsFunc(namesIn(r.Blocks), isSealedName)
}

// IsEmpty reports whether a replica is known to have no samples, like those of buckets that were
// planned ahead. It reads the log up to the first sample.
func (r Replica) IsEmpty(ctx context.Context) bool {
	if r.Blocks != "" {
		entries, err := os.ReadDir(r.Blocks)
		if err != nil && !os.IsNotExist(err) {
			return false
		}
		for _, e := range entries {
			if e.IsDir() || strings.HasSuffix(e.Name(), ".tmp") {
				continue
			}
			if id, err := identify(filepath.Join(r.Blocks, e.Name())); err != nil || id.Summary.Samples > 0 {
				return false
			}
		}
	}
	if !isDir(r.Log) {
		return true
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	return raftset.Salvage(ctx, r.Log, r.Set, r.ID, &sampleFinder{found: stop}, func(error) { stop() }) == nil
}

// sampleFinder is a raftset.Salvager that looks for a sample in the log.
type sampleFinder struct {
	found   func()
	decoder wire.Decoder
	batch   wire.Batch
}

// Load implements raftset.Salvager.
func (*sampleFinder) Load(_ context.Context, _ []byte, index uint64) (uint64, error) {
	return index, nil
}

// Apply implements raftset.Salvager. What cannot be decoded may have samples.
func (f *sampleFinder) Apply(e quorate.LogEntry, _ bool) {
	entry, err := f.decoder.Decode(e.Data)
	if err != nil || entry.Kind == wire.KindWrite && slices.ContainsFunc(entry.Commands, func(command []byte) bool {
		return f.batch.Decode(command) != nil || len(f.batch.Series)+len(f.batch.HistogramSeries) > 0
	}) {
		f.found()
	}
}
