package yamlfile_test

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/yamlfile"
)

func TestAFlatBodyIsRejectedBeforeItIsParsed(t *testing.T) {
	for _, unit := range []string{"a,", "- a\n", "-\r", "-\u0085", "a: b\n", "? a\n", "[", "---\n", "#\n"} {
		body := []byte(strings.Repeat(unit, 600_000))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := yamlfile.CheckBody(body, nil)
		runtime.ReadMemStats(&after)
		require.ErrorContains(t, err, "has 600000 commas, colons, dashes and other signs", unit)
		require.Equal(t, quorate.Invalid, quorate.KindOf(err))
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(8*len(body)), unit)
	}
}

func TestASmallBodyThatIsCostlyToDecodeIsRejected(t *testing.T) {
	var keys strings.Builder
	for i := range 1001 {
		fmt.Fprintf(&keys, "k%d: v\n", i)
	}
	for body, says := range map[string]string{
		keys.String():    "line 1: a section has 1001 keys, over the limit of 1000",
		"\n{a, a, a, a}": "line 2: the key is set more than 3 times",
		"a: &a [" + strings.Repeat("x,", 1000) + "]\nb: [" + strings.Repeat("*a,", 1000) + "]": "line 2: the YAML is over the limit of 500000 keys and values",
	} {
		require.ErrorContains(t, yamlfile.CheckBody([]byte(body), nil), says)
	}
}

func TestTheMemoryOfABodyIncludesItsAliases(t *testing.T) {
	taken := func(body string) (sum int) {
		require.NoError(t, yamlfile.CheckBody([]byte(body), func(bytes int) error {
			sum += bytes
			return nil
		}))
		return sum
	}
	list := "a: &a [" + strings.Repeat("x,", 100) + "]\nb: "
	require.Greater(t, taken(list+"["+strings.Repeat("*a,", 100)+"]"), 10*taken(list+"["+strings.Repeat("xx,", 100)+"]"))

	full := errors.New("no memory")
	require.ErrorIs(t, yamlfile.CheckBody([]byte("a: b"), func(int) error { return full }), full)
}
