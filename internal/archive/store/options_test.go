package store

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheLastOfARepeatedOptionCounts(t *testing.T) {
	for content, repeats := range map[string]bool{"region: a\nregion: b": true, "config: {region: a, region: b}": true, "region: b": false} {
		file := filepath.Join(t.TempDir(), "bucket.yml")
		require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
		var options struct{ Region string }
		require.NoError(t, readOptions(file, "S3", &options), content)
		require.Equal(t, "b", options.Region, content)
		require.Equal(t, repeats, RepeatsOption(file), content)
	}
}

func TestARepeatedSectionReplacesTheEarlierOne(t *testing.T) {
	type options struct {
		Endpoint, Key string
		Insecure      bool
	}
	read := func(content string) (got options, err error) {
		file := filepath.Join(t.TempDir(), "bucket.yml")
		require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
		err = readOptions(file, "S3", &got)
		return got, err
	}
	for content, want := range map[string]options{
		"config: {endpoint: test, insecure: true}\nconfig: {endpoint: real}": {Endpoint: "real"},
		"config: {key: &k 0123}\nconfig: {key: *k, insecure: yes}\n---\n":    {Key: "0123", Insecure: true},
		"config: {<<: {endpoint: a, key: k}, endpoint: b, endpoint: c}":      {Endpoint: "c", Key: "k"},
	} {
		got, err := read(content)
		require.NoError(t, err, content)
		require.Equal(t, want, got, content)
	}
	for content, want := range map[string]string{
		"config: {key: a}\nconfig: {endpont: real}": "endpont is unknown",
		"key: a\nkey: b\n---\nendpoint: real":       "more than one",
	} {
		_, err := read(content)
		require.ErrorContains(t, err, want, content)
	}
}
