package chunk_test

import (
	"runtime"
	"testing"

	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/tsdbshard/chunk"
)

// For timestamp(x), Prometheus' engine holds an iterator of every series, and moves them in turns.
func TestManyPackedIteratorsAreSmallAndIndependent(t *testing.T) {
	sent := latencies(1)
	for i := range sent {
		sent[i].ST = int64(i)
	}
	streams, packed := packedOf(t, new(chunk.Packer), sent)
	want := decodedOf(t, streams)
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	its, before := make([]chunkenc.Iterator, 200), heap()
	for i := range its {
		its[i] = packed[i%len(packed)].Iterator(nil)
		its[i].Next()
	}
	require.Less(t, (heap()-before)/len(its), 24<<10)

	for row := 1; row < chunk.MaxFloatRows; row += 1 + row/4 {
		for i, it := range its[:len(packed)] {
			w := want[i*chunk.MaxFloatRows+row]
			require.Equal(t, chunkenc.ValHistogram, it.Seek(w.T-1))
			require.Equal(t, chunkenc.ValHistogram, it.Seek(0))
			got := chunk.Sample{ST: it.AtST()}
			got.T, got.H = it.AtHistogram(nil)
			require.Equal(t, bitsOf(w, false), bitsOf(got, false))
		}
	}
	require.Equal(t, chunkenc.ValNone, its[0].Seek(packed[0].MaxTime+1))
	require.Equal(t, chunkenc.ValNone, its[0].Seek(0))
	require.Equal(t, chunkenc.ValNone, its[0].Next())
}
