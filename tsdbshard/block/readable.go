package block

import (
	"errors"
	"fmt"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/cursor"
)

// ReadableDefinitions is Definitions for a damaged block. It leaves out the series of
// pages that cannot be read.
func (d *Delta) ReadableDefinitions(visit func(ref uint32, tenant quorate.TenantID, canonical []byte) error) error {
	for i, page := range d.dir.sections[pageDefinitions].pages {
		ref := uint32(page.first)
		err := d.rowsOf(nil, pageDefinitions, i, func(c *cursor.Cursor, _ bool, _ uint32) error {
			tenant, canonical := quorate.TenantID(c.Uvarint()), c.Bytes()
			if c.Bad {
				return fmt.Errorf("%w: definition of series %d", ErrDamaged, ref)
			}
			ref++
			return visit(ref-1, tenant, canonical)
		})
		if err != nil && !errors.Is(err, ErrDamaged) {
			return err
		}
	}
	return nil
}
