package tsdbshard

// Fill is how much a set has of the things that are addressed by 32 bits. It only grows.
type Fill struct {
	// LabelBytes are the labels and postings of an open set in memory.
	LabelBytes int64
	// NameBytes are the names of labels and metric families. A block may have them in one page.
	NameBytes int64
	// Entries are the series and distinct labels, which a canonical block numbers.
	Entries int64
}

// Capacity returns the fill from which a set must get no new series and metric families. The
// caller checks it before the log. Apply, flushes and seals have room for a third more, which
// covers the batches that are on their way. docs/fixed-limits.md lists all limits.
func Capacity() Fill {
	// Replicas of older releases stop at 3 GiB of labels.
	return Fill{LabelBytes: 2816 << 20, NameBytes: 1 << 30, Entries: 1 << 31}
}

// Fill returns the fill of the shard, without that of a base. It does not wait for Apply.
func (s *Shard) Fill() Fill {
	if f := s.fill.Load(); f != nil {
		return *f
	}
	return Fill{}
}

func (t *table) fill() Fill {
	return Fill{
		LabelBytes: int64(len(t.slab.blocks))*slabMaxBlock + t.slab.due,
		NameBytes:  t.labels.nameBytes + t.familyBytes,
		Entries:    int64(t.next) + int64(t.labels.next),
	}
}

// Fill returns what the set adds to the fill of its overlay, whose seal merges both. It is not
// known while the file is only in an archive, or cannot be read.
func (s *Sealed) Fill() (_ Fill, known bool) {
	if s.remote != nil { // a write must not wait for the archive
		return Fill{}, false
	}
	c, err := s.hold()
	if err != nil {
		return Fill{}, false
	}
	defer s.release()
	nameBytes, entries, err := c.IndexSize()
	return Fill{NameBytes: nameBytes, Entries: entries}, err == nil
}
