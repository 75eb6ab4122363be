package tsdbshard

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/quorate/quorate/tsdbshard/internal/seriestable"
)

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // the first leaves what pools have
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestTheFootprintIsWhatTheHeapHolds(t *testing.T) {
	for name, labelsOf := range map[string]func(i int) []byte{
		"a value for each series": func(i int) []byte { return canonical("__name__", "m", "url", fmt.Sprintf("%040d", i)) },
		"a name for each series":  func(i int) []byte { return canonical("__name__", "m", fmt.Sprint("l", i), "1") },
		"scattered postings": func(i int) []byte {
			return canonical("__name__", "m", "a", fmt.Sprint(i%9973), "b", fmt.Sprint(i%1009), "c", fmt.Sprint(i%7))
		},
	} {
		before, series := liveHeap(), seriestable.New()
		for i := range 100_000 {
			if _, _, err := series.Define(series.AddTenant(1), labelsOf(i)); err != nil {
				t.Fatal(err)
			}
		}
		held := liveHeap() - before
		if got := (&state{table: series}).footprint().IndexBytes; got < held*85/100 || got > held*130/100 {
			t.Errorf("%s: the footprint is %d bytes, and the heap holds %d", name, got, held)
		}
	}
}

func TestSmallestKeepsTheFirstOfTheSortedValues(t *testing.T) {
	var all []string
	for i := range 1000 {
		all = append(all, fmt.Sprint(i*7919%1000))
	}
	for _, limit := range []int{1, 7, 500, 1000, 1001} {
		s := smallest{limit: limit}
		for _, value := range all {
			s.add(value)
		}
		if got, want := s.sorted(), slices.Sorted(slices.Values(all))[:min(limit, len(all))]; !slices.Equal(got, want) {
			t.Errorf("limit %d: %v, want %v", limit, got, want)
		}
	}
}

func TestTheMemoryOfAClosedShardCountsUntilItsLastViewIsClosed(t *testing.T) {
	r := newRig(t, t.TempDir(), openRange(0, 1000))
	r.write(everything(10))
	index, first, second := r.shard.Footprint().IndexBytes, r.view(), r.view()
	if err := r.shard.Close(); err != nil {
		t.Fatal(err)
	}
	first.Close()
	if got := r.shard.metrics.LingeringBytes(); got < index || index == 0 {
		t.Errorf("with a view, %d bytes linger; the index has %d", got, index)
	}
	second.Close()
	if got := r.shard.metrics.LingeringBytes(); got != 0 {
		t.Errorf("without a view, %d bytes linger", got)
	}
}
