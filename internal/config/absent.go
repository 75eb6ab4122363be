package config

// spelled records which settings were given with exactly their default value. Any other
// value shows by itself that it was given.
type spelled struct{ retention, replicas, localFor, memcaches bool }

// noteSpelled must be called after all settings are read.
func (l *loader) noteSpelled() {
	c := l.config
	_, retention := l.origins["buckets.retention"]
	_, replicas := l.origins["buckets.replicas"]
	_, localFor := l.origins["buckets.local_for"]
	_, memcache := l.origins["flush.max_memcache_bytes"]
	_, allMemcaches := l.origins["flush.max_total_memcache_bytes"]
	c.spelled = spelled{
		retention: retention && c.RetentionAbsent(), replicas: replicas && c.ReplicasAbsent(), localFor: localFor && c.LocalForAbsent(),
		memcaches: (memcache || allMemcaches) && c.MemcachesMayGrow(),
	}
}

// RetentionAbsent reports whether Buckets.Retention is only the default, which nobody has
// asked for. It must then not shorten a stored retention.
func (c *Config) RetentionAbsent() bool {
	return !c.spelled.retention && c.Buckets.Retention == Default().Buckets.Retention
}

// ReplicasAbsent reports the same of Buckets.Replicas.
func (c *Config) ReplicasAbsent() bool {
	return !c.spelled.replicas && c.Buckets.Replicas == Default().Buckets.Replicas
}

// LocalForAbsent reports the same of Buckets.LocalFor.
func (c *Config) LocalForAbsent() bool { return !c.spelled.localFor && c.Buckets.LocalFor == 0 }
