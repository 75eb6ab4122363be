package config

// fitted is the part of the process's memory for the budgets that ShareMemory changes. The
// rest is for garbage and series. If the series take more, queries get less.
const fitted = 0.75

type borrowable struct{ writes, queries, memcaches Bytes }

// Borrowable returns by how much ShareMemory has lowered the budgets for writes and queries.
// Writes may use this much more while queries leave it unused, and vice versa.
func (c *Config) Borrowable() (writes, queries Bytes) {
	return c.borrowable.writes, c.borrowable.queries
}

// MemcachesMayGrow reports whether nobody has chosen limits for the memcaches. Then they
// grow with the number of series.
func (c *Config) MemcachesMayGrow() bool {
	usual := Default().Flush
	return !c.spelled.memcaches && c.Flush.MaxMemcacheBytes == usual.MaxMemcacheBytes && c.Flush.MaxTotalMemcacheBytes+c.borrowable.memcaches == usual.MaxTotalMemcacheBytes
}

// ShareMemory lowers the budgets for writes, queries and caches so that together they fit
// into the memory (bytes) that the process may use. It changes only settings that have
// their default, and none below what one request or set needs.
func (c Config) ShareMemory(memory int64) Config {
	given, usual := c, Default()
	budgets := []struct {
		setting *Bytes
		usual   Bytes
		least   Bytes
	}{
		{&c.Write.MaxInFlightBytes, usual.Write.MaxInFlightBytes, c.Write.MaxDecodedBytes},
		{&c.Query.MaxMemoryBytes, usual.Query.MaxMemoryBytes, 16 * MiB},
		{&c.Query.MaxRemoteBytes, usual.Query.MaxRemoteBytes, 16 * MiB},
		{&c.Query.ResultCacheBytes, usual.Query.ResultCacheBytes, MiB},
		{&c.Flush.MaxTotalMemcacheBytes, usual.Flush.MaxTotalMemcacheBytes, c.Flush.MaxMemcacheBytes},
		{&c.Storage.PageCacheBytes, usual.Storage.PageCacheBytes, MiB},
	}
	free, wanted := fitted*float64(memory), 0.0
	for _, b := range budgets {
		if *b.setting == b.usual {
			wanted += float64(b.usual)
		} else {
			free -= float64(*b.setting)
		}
	}
	if free >= wanted {
		return c
	}
	for _, b := range budgets {
		if *b.setting == b.usual {
			part := Bytes(float64(b.usual) * max(free, 0) / wanted)
			*b.setting = min(max(part/MiB*MiB, b.least), b.usual)
		}
	}
	c.borrowable = borrowable{
		writes:    given.Write.MaxInFlightBytes - c.Write.MaxInFlightBytes,
		queries:   given.Query.MaxMemoryBytes - c.Query.MaxMemoryBytes,
		memcaches: given.Flush.MaxTotalMemcacheBytes - c.Flush.MaxTotalMemcacheBytes,
	}
	return c
}
