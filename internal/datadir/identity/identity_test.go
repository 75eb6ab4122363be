package identity

import (
	"bytes"
	"encoding/json"
	"testing"
)

// unsummed is a file as versions without the checksum write it.
const unsummed = `{
  "version": 2,
  "cluster_id": "571593a1bb04e1106ab68f6ef1f8675c",
  "meta_replica": 1,
  "name": "node-1",
  "incarnation": "8547333e6a92ba734077eab5cf11cec1"
}
`

func summedFile(t testing.TB) []byte {
	t.Helper()
	id, summed, err := decode([]byte(unsummed))
	if err != nil || summed || id.MetaReplica != 1 || id.Node.String() != "node-1/8547333e6a92ba734077eab5cf11cec1" {
		t.Fatalf("a file without a checksum: %+v, %v, %v", id, summed, err)
	}
	data, err := id.encode(true)
	if err != nil {
		t.Fatal(err)
	}
	if again, summed, err := decode(data); err != nil || !summed || again != id {
		t.Fatalf("read back as %+v, %v, %v", again, summed, err)
	}
	return data
}

func TestEveryByteIsChecked(t *testing.T) {
	whole := summedFile(t)
	for at := range whole {
		for change := 1; change < 256; change++ {
			damaged := bytes.Clone(whole)
			damaged[at] ^= byte(change)
			if _, _, err := decode(damaged); err == nil {
				t.Fatalf("accepted with byte %d changed:\n%s", at, damaged)
			}
		}
		if _, _, err := decode(whole[:at]); err == nil {
			t.Fatalf("accepted when cut at byte %d", at)
		}
	}
}

// Older versions decode the file with json.Unmarshal, and insist on version 2.
func TestOlderVersionsReadTheSameValues(t *testing.T) {
	type older struct {
		Version     int    `json:"version"`
		ClusterID   string `json:"cluster_id"`
		MetaReplica uint64 `json:"meta_replica"`
		Name        string `json:"name"`
		Incarnation string `json:"incarnation"`
	}
	var want, got older
	if err := json.Unmarshal([]byte(unsummed), &want); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(summedFile(t), &got); err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(unsummed))
	f.Add(summedFile(f))
	f.Add([]byte(`{"version":2}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		if id, _, err := decode(data); err == nil && (id.Node.Name == "" || id.MetaReplica != 0 && id.Cluster.IsZero()) {
			t.Errorf("%q is accepted as %+v", data, id)
		}
	})
}
