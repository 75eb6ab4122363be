package block

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// sized is an entry that takes so many bytes of a cache.
type sized int

func (s sized) size() int { return int(s) - cacheEntryBytes }

func TestACacheGrowsAndShrinks(t *testing.T) {
	c := NewCache(2000)
	c.Resize(10_000)
	for page := range uint32(20) {
		c.put(pageKey{page: page}, sized(1000))
	}
	require.EqualValues(t, 10_000, c.Bytes())

	c.Resize(3500)
	require.EqualValues(t, 3000, c.Bytes())
	require.NotNil(t, c.get(pageKey{page: 19}))
	c.put(pageKey{page: 20}, sized(1000))
	require.EqualValues(t, 3000, c.Bytes())
}
