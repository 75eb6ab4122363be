package quorate

import "testing"

// Whoever reads metadata knows by its version whether it supports the format that is
// recorded there.
func TestEachFormatHasItsOwnVersionOfMetadata(t *testing.T) {
	for f := OldestFormat; f < NewestFormat; f++ {
		if before, after := f.Versions(), (f + 1).Versions(); after.Metadata <= before.Metadata || after.Entry < before.Entry || after.Shard < before.Shard || after.Block < before.Block {
			t.Errorf("format %d has %+v, and format %d after it %+v", f, before, f+1, after)
		}
	}
}
