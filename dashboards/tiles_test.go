package dashboards

import (
	"encoding/json"
	"io/fs"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTilesShowThePresentOrAreRed(t *testing.T) {
	names, err := fs.Glob(Files, "*.json")
	require.NoError(t, err)
	tiles := 0
	for _, name := range names {
		data, err := Files.ReadFile(name)
		require.NoError(t, err)
		var d struct {
			Panels []struct {
				Type, Title string
				Targets     []struct{ Instant, Range bool }
				FieldConfig struct {
					Defaults struct{ Mappings json.RawMessage }
				}
			}
		}
		require.NoError(t, json.Unmarshal(data, &d))
		for _, p := range d.Panels {
			if p.Type == "row" || p.Type == "timeseries" {
				continue
			}
			tiles++
			t.Run(name+"/"+p.Title, func(t *testing.T) {
				for _, target := range p.Targets {
					require.True(t, target.Instant)
					require.False(t, target.Range)
				}
				const missingIsRed = `[{"type": "special", "options": {"match": "null+nan", "result": {"text": "unknown", "color": "red"}}}]`
				require.JSONEq(t, missingIsRed, string(p.FieldConfig.Defaults.Mappings))
			})
		}
	}
	require.NotZero(t, tiles)
}
