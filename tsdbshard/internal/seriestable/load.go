package seriestable

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/tsdbshard/block"
	"github.com/quorate/quorate/tsdbshard/internal/unreadable"
)

// Load adds the series that a block defines, and appends their hashes for IndexLoaded.
func (t *Table) Load(hashes []uint32, d *block.Delta) ([]uint32, error) {
	var tn *Tenant
	says := d.Summary()
	hashes = slices.Grow(hashes, int(min(uint64(says.Series), says.Bytes)))
	err := d.ScanDefinitions(func(ref uint32, id quorate.TenantID, canonical []byte) error {
		if ref != t.next {
			return fmt.Errorf("%w: series %d of tenant %v is defined as %d", unreadable.ErrDamaged, t.next, id, ref)
		}
		if tn == nil || tn.ID != id {
			tn = t.AddTenant(id)
		}
		tn.Info.Series++
		hashes = append(hashes, t.key.Hash(tn.ID, canonical))
		_, err := t.add(tn, canonical)
		return err
	})
	return hashes, err
}

// IndexLoaded builds the index from the hashes of all series, and checks that none is defined twice.
func (t *Table) IndexLoaded(hashes []uint32) error {
	if len(hashes) == 0 {
		return nil
	}
	c := t.Catalog()
	return t.index.Fill(hashes, func(first, second uint32) error {
		if t.TenantOf(first) == t.TenantOf(second) && bytes.Equal(c.AppendCanonical(nil, first), c.AppendCanonical(nil, second)) {
			return fmt.Errorf("%w: series %d is defined again as %d", unreadable.ErrDamaged, first, second)
		}
		return nil
	})
}
