package tsdbshard

import (
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/durable"
	"github.com/quorate/quorate/internal/model/wire"
	"github.com/quorate/quorate/internal/testing/faultfs"
	"github.com/quorate/quorate/tsdbshard/internal/manifest"
)

// Package rescue imports this one, so its tests in rescue_test.go are outside. They get their replicas here.

// Damage says how a replica was written, and what it has lost.
type Damage struct {
	Unchecked bool // its batches have no check values, as before format 5
	Stale     bool // its log begins with a batch that it rejected for its bounds version
	Early     bool // as stale, but the next entry brings that version
	Manifest  bool
	Blocks    []int
	Entry     int64 // by the time of its samples
}

// DamagedReplica has series whose names are letters. The value of a sample is its series' letter,
// and "a4" stands for the sample of series a at time 4.
type DamagedReplica struct {
	*rig
	damage Damage

	refs    map[rune]wire.SeriesRef
	written []string
	missing uint64 // the index of the lost entry
}

func letterSeries(letter rune) []byte { return canonical("__name__", string(letter)) }

func NewDamagedReplica(t *testing.T, d Damage) *DamagedReplica {
	t.Helper()
	bounds := openRange(0, 1000)
	bounds.Version = 2
	r := &DamagedReplica{rig: newRigOn(t, durable.Disk{FS: faultfs.New()}, "/old", bounds), damage: d, refs: map[rune]wire.SeriesRef{}}
	for i, letters := range []string{"ab", "ac", "ad"} {
		r.scrape(int64(i+1), letters)
		filler := batchOf(2, 2) // a flush does not merge a far larger block
		for at := range []int64{500, 100, 1}[i] {
			filler.float(canonical("block", fmt.Sprint(i)), at, 1)
		}
		r.write(&filler.Batch)
		r.flush()
	}
	reject := func(version quorate.BoundsVersion) {
		require.Equal(t, wire.BatchStaleRoute, r.write(&batchOf(1, version).exemplar(letterSeries('x'), 4, 1, nil).Batch)[0].Status)
	}
	if d.Stale {
		reject(bounds.Version - 1)
	}
	if d.Early {
		bounds.Version++
		reject(bounds.Version)
		r.apply(wire.KindBounds, AppendBoundsCommand(nil, bounds))
	}
	for i, letters := range []string{"a", "e", "f", "e", "aeg", "c"} {
		r.scrape(int64(i+4), letters)
	}
	wrong := batchOf(1, r.shard.Bounds().Version)
	wrong.floatRow(wrong.meaning(letterSeries('a'), r.refs['b']), 10, 0, 'a')
	if d.Unchecked { // only its other ref shows that the batch is wrong
		wrong.floatRow(wire.ByRef(99), 10, 0, 'z').Checked = false
	}
	require.Equal(t, wire.BatchUnknownRef, r.write(&wrong.Batch)[0].Status)
	files := r.shard.Files()
	require.Len(t, files, 3)
	require.NoError(t, r.shard.Close())
	for _, i := range d.Blocks {
		require.NoError(t, r.disk.Remove(filepath.Join(r.dir, files[i].Name)))
	}
	r.log = slices.DeleteFunc(r.log, func(e quorate.LogEntry) bool { return e.Index <= r.manifest || e.Index == r.missing })
	if d.Manifest {
		r.payload, r.manifest = nil, 0
	}
	return r
}

// scrape writes a batch as a router does: new series by their labels, and others by their refs.
func (r *DamagedReplica) scrape(at int64, letters string) {
	b := batchOf(1, r.shard.Bounds().Version)
	var defined []rune
	for _, letter := range letters {
		if ref, known := r.refs[letter]; known {
			b.floatRow(b.meaning(letterSeries(letter), ref), at, 0, float64(letter))
		} else {
			b.float(letterSeries(letter), at, float64(letter))
			defined = append(defined, letter)
		}
		r.written = append(r.written, fmt.Sprintf("%c%d", letter, at))
	}
	b.Checked = !r.damage.Unchecked
	for i, ref := range r.write(&b.Batch)[0].Defined {
		r.refs[defined[i]] = ref
	}
	if at == r.damage.Entry {
		r.missing = r.index
	}
}

// Lacks returns the written samples that were not found. It fails if one is in a wrong series.
func (r *DamagedReplica) Lacks(found map[string][]sample) string {
	lacking := slices.Clone(r.written)
	for series, samples := range found {
		for _, s := range samples {
			require.Equal(r.t, fmt.Sprintf(`{__name__="%c"}`, rune(s.V)), series, "the series of a sample at %d, after %+v", s.T, r.damage)
			at := slices.Index(lacking, fmt.Sprintf("%c%d", rune(s.V), s.T))
			require.NotEqual(r.t, -1, at, "%s had no sample at %d", series, s.T)
			lacking = slices.Delete(lacking, at, at+1)
		}
	}
	return strings.Join(lacking, " ")
}

// NewReplicaWithADeletion has the samples a1, b1 and c1, and has deleted b. It has lost the entry that
// defines a, so that the ref of b would be that of c.
func NewReplicaWithADeletion(t *testing.T) *DamagedReplica {
	t.Helper()
	r := &DamagedReplica{rig: newRigOn(t, durable.Disk{FS: faultfs.New()}, "/old", openRange(0, 1000)), refs: map[rune]wire.SeriesRef{}}
	for _, letter := range []string{"a", "b", "c"} {
		r.scrape(1, letter)
	}
	r.delete(0, 100, named("b"))
	require.NoError(t, r.shard.Close())
	r.log = r.log[1:]
	return r
}

// NewReplicaWithAGuard has the sample a10 in a block, and a11 in its log. That one is doubtful without the other.
func NewReplicaWithAGuard(t *testing.T) *DamagedReplica {
	t.Helper()
	r := &DamagedReplica{rig: newRigOn(t, durable.Disk{FS: faultfs.New()}, "/old", openRange(10, 1000)), written: []string{"a10", "a11"}}
	r.write(&batchOf(1, 1).floatWithStart(letterSeries('a'), 10, 1, 'a').Batch)
	r.flush()
	guarded := batchOf(1, 1).floatWithStart(letterSeries('a'), 11, 1, 'a')
	guarded.Guard = wire.GuardAll
	require.Equal(t, 1, r.write(&guarded.Batch)[0].Floats)
	require.NoError(t, r.shard.Close())
	r.log = r.log[1:]
	return r
}

// LoseBlocks removes all blocks.
func (r *DamagedReplica) LoseBlocks() {
	m, err := manifest.Decode(r.payload)
	require.NoError(r.t, err)
	for i := range m.Files {
		require.NoError(r.t, r.disk.Remove(filepath.Join(r.dir, m.Files[i].Name())))
	}
}

// Remains returns what is left of the replica: its blocks, its manifest with the index, and its log.
func (r *DamagedReplica) Remains() (cfg Config, payload []byte, index uint64, log []quorate.LogEntry) {
	return Config{Dir: r.dir, Disk: r.disk, Set: testSet}, r.payload, r.manifest, r.log
}

// LacksIn is Lacks for another replica on the same disk.
func (r *DamagedReplica) LacksIn(dir string, payload []byte, index uint64) string {
	founder := &rig{t: r.t, dir: dir, disk: r.disk, payload: payload, manifest: index}
	founder.open()
	defer founder.shard.Close()
	v := founder.view()
	defer v.Close()
	return r.Lacks(querySamples(r.t, v.Tenant(1), math.MinInt64, math.MaxInt64, matchAll()))
}

// ReadAll returns the samples of an iterator.
var ReadAll = readAll
