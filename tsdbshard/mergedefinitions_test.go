package tsdbshard

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
)

func TestAMergeCopiesSoundDefinitionsAndWritesDamagedOnesAgain(t *testing.T) {
	for _, damaged := range []bool{false, true} {
		r := newRig(t, t.TempDir(), openRange(0, math.MaxInt64))
		write := func(tenant quorate.TenantID, series int) {
			b := batchOf(tenant, 1)
			for i := range series { // a page has about 130
				b.float(canonical("i", fmt.Sprint(i), "long", strings.Repeat("x", 2000)), 10, float64(i))
			}
			r.write(&b.Batch)
		}
		write(1, 10) // only copied pages have this tenant
		write(2, 400)
		r.flush()
		write(3, 400)
		want := r.dumpNow(1, 2, 3)
		if damaged {
			path := filepath.Join(r.dir, r.shard.st.files[0].entry.Name())
			file, err := os.ReadFile(path)
			require.NoError(t, err)
			file[60]++ // in the first page after the header
			require.NoError(t, os.WriteFile(path, file, 0o600))
		}
		r.flush()
		require.Len(t, r.shard.st.files, 1)
		require.EqualValues(t, 3, r.shard.st.files[0].delta.Summary().Tenants)
		_, err := Verify(t.Context(), r.shard.cfg, r.payload, r.index)
		require.NoError(t, err)
		r.reopen()
		require.Equal(t, want, r.dumpNow(1, 2, 3))
	}
}
