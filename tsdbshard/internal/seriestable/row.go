package seriestable

import (
	"github.com/quorate/quorate/internal/model/wire"
	"github.com/quorate/quorate/tsdbshard/internal/slab"
)

// Kind is the type of a sample.
type Kind uint8

// The kinds. Blocks store these numbers.
const (
	KindNone Kind = iota // the series has no newest sample
	KindFloat
	KindHistogram // integer or float native histogram
)

// Newest identifies the newest sample of a series. It is logical state: Apply
// uses it to detect duplicates, conflicts and out-of-order samples. So files store it,
// and it does not depend on what is in memory.
type Newest struct {
	Time  int64
	Bits  uint64 // value bits, or the hash of an encoded histogram
	Start int64  // start timestamp, 0 for none
	Kind  Kind
}

// Row is the table's data of a series: its newest sample, its tenant, its term in
// check values, and the position of its labels. Apply reads all of it for each sample.
// It sets Time and Bits directly where the kind stays the same, and otherwise calls Table.SetNewest.
type Row struct {
	Time   int64
	Bits   uint64
	check  wire.RefCheck // never changes
	labels slab.Pos      // uvarint tenant, uvarint count, uvarint label numbers; never changes
	flags  uint32        // tenant << rowTenantShift | rowStarted | kind
}

const (
	rowKindMask    = 3
	rowStarted     = 4 // the newest sample has a start timestamp, stored in Table.starts
	rowTenantShift = 3
	maxTenants     = 1 << (32 - rowTenantShift)
)

// Kind returns the type of the newest sample.
func (r *Row) Kind() Kind { return Kind(r.flags & rowKindMask) }

// Tenant returns the index of the series' tenant.
func (r *Row) Tenant() uint32 { return r.flags >> rowTenantShift }

// Check returns the series' term in check values (PROTOCOL 20).
func (r *Row) Check() wire.RefCheck { return r.check }

// HasFloat reports whether the newest sample is a float, with a start timestamp or without one.
func (r *Row) HasFloat(started bool) bool {
	want := uint32(KindFloat)
	if started {
		want |= rowStarted
	}
	return r.flags&(rowKindMask|rowStarted) == want
}

// HasPlainFloat reports whether the newest sample is a float without a start timestamp.
func (r *Row) HasPlainFloat() bool { return r.flags&(rowKindMask|rowStarted) == uint32(KindFloat) }

// Row returns the row of a ref below Next.
func (t *Table) Row(ref uint32) *Row { return &t.rows[ref>>PageBits][ref&pageMask] }

// TenantOf returns the index of the tenant of a ref below Next.
func (t *Table) TenantOf(ref uint32) uint32 { return t.Row(ref).flags >> rowTenantShift }

// NewestOf returns the newest sample of a ref below Next.
func (t *Table) NewestOf(ref uint32) Newest {
	row := t.Row(ref)
	s := Newest{Time: row.Time, Bits: row.Bits, Kind: Kind(row.flags & rowKindMask)}
	if row.flags&rowStarted != 0 {
		s.Start = t.starts[ref>>PageBits][ref&pageMask]
	}
	return s
}

// SetNewest sets the newest sample of a ref below Next.
func (t *Table) SetNewest(ref uint32, s *Newest) {
	row := t.Row(ref)
	row.Time, row.Bits = s.Time, s.Bits
	if s.Start != 0 || row.flags&(rowKindMask|rowStarted) != uint32(s.Kind) {
		t.setRest(ref, row, s)
	}
}

// setRest sets the fields that rarely change.
func (t *Table) setRest(ref uint32, row *Row, s *Newest) {
	row.flags = row.flags&^(rowKindMask|rowStarted) | uint32(s.Kind)
	if s.Start != 0 {
		row.flags |= rowStarted
		t.setStart(ref, s.Start)
	}
}

func (t *Table) setStart(ref uint32, start int64) {
	if n := len(t.rows) - len(t.starts); n > 0 {
		t.starts = append(t.starts, make([]*[pageRows]int64, n)...)
	}
	page := &t.starts[ref>>PageBits]
	if *page == nil {
		*page = new([pageRows]int64)
		t.slab.Beside += startsPageBytes
	}
	(*page)[ref&pageMask] = start
}

// StartOf returns the start timestamp of a series' newest sample, which must have one.
func (t *Table) StartOf(ref uint32) int64 { return t.starts[ref>>PageBits][ref&pageMask] }

// SwapStart replaces the start timestamp of a series' newest sample, and returns the old one. Neither may be 0.
func (t *Table) SwapStart(ref uint32, start int64) (old int64) {
	at := &t.starts[ref>>PageBits][ref&pageMask]
	old, *at = *at, start
	return old
}
