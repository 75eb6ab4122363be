package vitals

import (
	"math"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTheLoadIsThatOfTheLastTenSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := New(time.Now, 2, func() float64 { return 0 }, math.NaN)
		r.Wrote(100)
		for _, step := range []struct {
			after  time.Duration
			writes int
			want   float64
		}{{0, 0, 0}, {2 * time.Second, 0, 50}, {8 * time.Second, 100, 20}, {5 * time.Second, 50, 20}, {5 * time.Second, 0, 5}, {time.Minute, 0, 0}} {
			r.Wrote(step.writes)
			pass(step.after)
			if got := r.Load(); got.WritesPerSecond != step.want || got.CPU < 0 || got.CPU > 1 {
				t.Errorf("%v later, the load is %+v, want %v writes per second", step.after, got, step.want)
			}
		}
	})
}

func TestResidentMemoryIsKnownWithAndWithoutProc(t *testing.T) {
	statm := filepath.Join(t.TempDir(), "statm")
	require.Greater(t, residentMemory(statm), uint64(1<<20))
	require.NoError(t, os.WriteFile(statm, []byte("900 3 2 1 0 5 0\n"), 0o600))
	require.EqualValues(t, 3*os.Getpagesize(), residentMemory(statm))
}
