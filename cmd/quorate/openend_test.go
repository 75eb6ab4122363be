package main

import (
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"
)

func TestARoundEndIsTheFarFuture(t *testing.T) {
	for args, want := range map[string]int64{
		"import . --to=1e12":                           1e15,
		"import . --from=9e11 --to=1e12":               1e12,
		"import . --to=946684800000":                   946684800000,
		"export --output=x --from=0 --to=100000000000": 1e14,
	} {
		var line struct {
			Import importCommand `cmd:""`
			Export exportCommand `cmd:""`
		}
		parser, err := kong.New(&line)
		require.NoError(t, err)
		_, err = parser.Parse(strings.Fields(args))
		require.NoError(t, err)
		require.Equal(t, want, timeOf(line.Import.To)+timeOf(line.Export.To), args)
	}
}
