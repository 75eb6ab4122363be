package config

import (
	"os"
	"path/filepath"
	"testing"
)

func TestADefaultThatIsWrittenDownIsNotAbsent(t *testing.T) {
	for content, absent := range map[string]bool{
		"":                                       true,
		"buckets: {shards: 4}":                   true,
		"buckets: {retention: 30d, replicas: 1}": false,
		"buckets: {retention: 7d, replicas: 3}":  false,
	} {
		path := filepath.Join(t.TempDir(), "quorate.yml")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := Load(path)
		if err != nil || c.RetentionAbsent() != absent || c.ReplicasAbsent() != absent {
			t.Errorf("%q: retention absent: %v, replicas absent: %v, error %v", content, c.RetentionAbsent(), c.ReplicasAbsent(), err)
		}
	}
}
