package node

import (
	"testing"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testing/testserver"
)

func TestWritesAndQueriesLendEachOtherMemory(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir()).ShareMemory(int64(config.GiB))
	shared := new(sharedMemory)
	writes, queries := int64(s.Write.MaxInFlightBytes), int64(s.Query.MaxMemoryBytes)
	forWrites, forQueries := shared.spareForWrites(&s), shared.spareForQueries(&s)
	for _, tc := range []struct{ byWrites, byQueries, forWrites, forQueries int64 }{
		{0, 0, queries, writes / 2},
		{writes, queries, 0, 0},
		{writes - 2, queries - 2, 2, 1},
		{writes + 7, 0, queries, -7}, // which queries cannot use now
		{0, 10 * queries, 0, writes / 2},
	} {
		shared.between(func() int64 { return tc.byWrites }, func() int64 { return tc.byQueries })
		if w, q := forWrites(), forQueries(); w != tc.forWrites || q != tc.forQueries {
			t.Errorf("with %d and %d in use, writes may have %d more and queries %d; want %d and %d", tc.byWrites, tc.byQueries, w, q, tc.forWrites, tc.forQueries)
		}
	}
	ample := testserver.Settings(t.TempDir())
	if shared.spareForWrites(&ample) != nil || shared.spareForQueries(&ample) != nil {
		t.Error("with ample memory, something is lent")
	}
}
