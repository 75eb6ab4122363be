package tsdbshard

import (
	"errors"
	"fmt"
	"hash/maphash"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/hashindex"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/tsdbshard/internal/idlist"
	"github.com/quorate/quorate/tsdbshard/internal/slab"
)

// Rows of series are stored in pages. So the table grows without moving rows that
// readers use, and without copying everything at each doubling.
const (
	pageBits = 10
	pageRows = 1 << pageBits
	pageMask = pageRows - 1
)

// valueKind is the type of a sample.
type valueKind uint8

const (
	kindNone valueKind = iota
	kindFloat
	kindHistogram // integer or float native histogram
)

// newestSample identifies the newest sample of a series. It is logical state: Apply
// uses it to detect duplicates, conflicts and out-of-order samples. So files store it,
// and it does not depend on what is in memory.
type newestSample struct {
	time  int64
	bits  uint64 // value bits, or the hash of an encoded histogram
	start int64  // start timestamp, 0 for none
	kind  valueKind
}

// tableRow is the table's data of a series: its newest sample, its tenant, its term in
// check values, and the position of its labels. Apply reads all of it for each sample.
type tableRow struct {
	time   int64
	bits   uint64
	check  wire.RefCheck // never changes
	labels slab.Pos      // uvarint tenant, uvarint count, uvarint label numbers; never changes
	flags  uint32        // tenant << rowTenantShift | rowStarted | kind
}

const (
	rowKindMask    = 3
	rowStarted     = 4 // the newest sample has a start timestamp, stored in table.starts
	rowTenantShift = 3
	maxTenants     = 1 << (32 - rowTenantShift)
)

// hasPlainFloat reports whether the newest sample is a float without a start timestamp.
func (r *tableRow) hasPlainFloat() bool { return r.flags&(rowKindMask|rowStarted) == uint32(kindFloat) }

var errTableFull = errors.New("the set cannot store more series")

// hashMultiplier mixes the tenant into hashes.
const hashMultiplier = 0x9e3779b97f4a7c15

// table is the series table of one ReplicaSet. Only the apply goroutine calls its
// methods. Readers use a catalog, and hold the shard's read lock while they take
// snapshots of lists.
type table struct {
	key    wire.IndexKey // for index
	seed   maphash.Seed  // for labels
	slab   slab.Slab     // labels, lists
	index  hashindex.Index
	labels labelTable
	rows   []*[pageRows]tableRow
	// starts are the start timestamps of newest samples. Pages without any are nil.
	starts  []*[pageRows]int64
	next    uint32
	tenants []*tenant
	byID    map[quorate.TenantID]*tenant
	// postings is the number of labels of all series together.
	postings int64
	// familyBytes is the length of the names of all metric families with metadata.
	familyBytes int64
	record      []byte // scratch space
}

// tenant is the shard's data about one tenant.
type tenant struct {
	id     quorate.TenantID
	index  uint32
	names  map[string]uint32 // label names to their numbers in table.labels
	series idlist.Long
	// epoch is the state's epoch at the last change of info; see state.touchTenant.
	epoch uint64
	info  tenantInfo
	// metadataEpoch is the state's epoch when info.metadata was last copied. Only views
	// taken later can refer to the current map.
	metadataEpoch uint64
}

// tenantInfo is the part of a tenant that views pin by value.
type tenantInfo struct {
	series     uint64
	mint, maxt int64                    // of its samples; mint > maxt when there are none
	metadata   map[string]wire.Metadata // by family; see state.setMetadata
}

func newTable() *table {
	// Key and seed are random, so that nobody can choose labels that collide. They affect
	// only where a series is looked up, never the result, so Apply stays deterministic.
	t := &table{key: wire.NewIndexKey(), seed: maphash.MakeSeed(), byID: make(map[quorate.TenantID]*tenant)}
	t.labels.Slab = &t.slab
	return t
}

func (t *table) tenant(id quorate.TenantID) *tenant {
	tn := t.byID[id]
	if tn == nil {
		tn = &tenant{id: id, index: uint32(len(t.tenants)), names: make(map[string]uint32), info: emptyTenantInfo()}
		t.tenants = append(t.tenants, tn)
		t.byID[id] = tn
	}
	return tn
}

func emptyTenantInfo() tenantInfo { return tenantInfo{mint: 1, maxt: 0} }

// add extends the time range of the tenant's samples by [mint, maxt].
func (i *tenantInfo) add(mint, maxt int64) {
	if i.mint > i.maxt {
		i.mint, i.maxt = mint, maxt
		return
	}
	i.mint, i.maxt = min(i.mint, mint), max(i.maxt, maxt)
}

// row returns the row of a ref below next.
func (t *table) row(ref uint32) *tableRow { return &t.rows[ref>>pageBits][ref&pageMask] }

// tenantOf returns the index of the tenant of a ref below next.
func (t *table) tenantOf(ref uint32) uint32 { return t.row(ref).flags >> rowTenantShift }

// newestOf returns the newest sample of a ref below next.
func (t *table) newestOf(ref uint32) newestSample {
	row := t.row(ref)
	s := newestSample{time: row.time, bits: row.bits, kind: valueKind(row.flags & rowKindMask)}
	if row.flags&rowStarted != 0 {
		s.start = t.starts[ref>>pageBits][ref&pageMask]
	}
	return s
}

// setNewest sets the newest sample of a ref below next.
func (t *table) setNewest(ref uint32, s *newestSample) {
	row := t.row(ref)
	row.time, row.bits = s.time, s.bits
	if s.start != 0 || row.flags&(rowKindMask|rowStarted) != uint32(s.kind) {
		t.setRest(ref, row, s)
	}
}

// setRest sets the fields that rarely change.
func (t *table) setRest(ref uint32, row *tableRow, s *newestSample) {
	row.flags = row.flags&^(rowKindMask|rowStarted) | uint32(s.kind)
	if s.start != 0 {
		row.flags |= rowStarted
		t.setStart(ref, s.start)
	}
}

func (t *table) setStart(ref uint32, start int64) {
	if n := len(t.rows) - len(t.starts); n > 0 {
		t.starts = append(t.starts, make([]*[pageRows]int64, n)...)
	}
	page := &t.starts[ref>>pageBits]
	if *page == nil {
		*page = new([pageRows]int64)
		t.slab.Beside += startsPageBytes
	}
	(*page)[ref&pageMask] = start
}

// find returns the ref of a series.
func (t *table) find(hash, tenantIndex uint32, canonical []byte) (ref uint32, ok bool) {
	probe := t.index.Probe(hash)
	for {
		ref, ok := probe.Next()
		if !ok || t.tenantOf(ref) == tenantIndex && t.is(ref, tenantIndex, canonical) {
			return ref, ok
		}
	}
}

// is reports whether a series has exactly these labels.
func (t *table) is(ref, tenantIndex uint32, canonical []byte) bool {
	c := t.catalog()
	it, _ := c.ids(ref)
	for id, ok := it.next(); ok; id, ok = it.next() {
		if len(canonical) == 0 {
			return false
		}
		var name, value []byte
		name, canonical = wire.CutBytes(canonical)
		value, canonical = wire.CutBytes(canonical)
		if !t.labels.is(id, tenantIndex, name, value) {
			return false
		}
	}
	return len(canonical) == 0
}

// define returns the ref of a series. A new series gets the next ref. The caller has
// checked that the labels are canonical, and holds the shard's lock.
func (t *table) define(tn *tenant, canonical []byte) (ref uint32, isNew bool, err error) {
	return t.defineHashed(tn, canonical, t.key.Hash(tn.id, canonical))
}

// defineHashed is define for a caller that has the series' hash.
func (t *table) defineHashed(tn *tenant, canonical []byte, hash uint32) (ref uint32, isNew bool, err error) {
	if ref, ok := t.find(hash, tn.index, canonical); ok {
		return ref, false, nil
	}
	if ref, err = t.add(tn, canonical); err != nil {
		return 0, false, err
	}
	t.index.Insert(hash, ref)
	return ref, true, nil
}

// add adds a new series to all but the index of hashes.
func (t *table) add(tn *tenant, canonical []byte) (ref uint32, err error) {
	ref = t.next
	// Leaders reject new series long before this; see Capacity.
	if ref > uint32(wire.MaxSeriesRef) || t.slab.Full() || len(t.tenants) > maxTenants {
		return 0, fmt.Errorf("define series %d: %w", ref, errTableFull)
	}
	if !t.labels.intern(t.seed, tn, canonical, ref) {
		return 0, fmt.Errorf("%w: series %d: %w", ErrDamaged, ref, wire.CheckLabels(canonical))
	}
	t.record = t.labels.last.appendRecord(t.record[:0])
	at, _ := t.slab.Add(t.record)
	if int(ref>>pageBits) == len(t.rows) {
		t.rows = append(t.rows, new([pageRows]tableRow))
	}
	check := wire.RefCheckOf(wire.SeriesRef(ref), wire.ShardHash(tn.id, canonical))
	*t.row(ref) = tableRow{check: check, labels: at, flags: tn.index << rowTenantShift}
	tn.series.Append(&t.slab, ref)
	t.postings += int64(len(t.labels.last.labels))
	t.next++
	return ref, nil
}
