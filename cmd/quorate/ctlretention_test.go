package main

import (
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCtlRetentionSendsOneChangeAfterItsPreview(t *testing.T) {
	const answer = `{"status":"success","data":{"hides":{"series":2,"samples":9,"bytes":2048},
		"tenants":["a"],"hidden":{"a":{"series":2,"samples":9,"bytes":2048}}}}`
	for command, want := range map[string]string{
		`add {a="1",b="2"}:2y x:1d --general=2w`: `POST /api/v1/admin/retention?add={a="1",b="2"}:2y&add=x:1d&retention=2w`,
		`add x:1d --dry-run`:                     `GET /api/v1/admin/retention/preview?add=x:1d`,
		`add x:6m`:                               `POST /api/v1/admin/retention?add=x:6m`,
		`add x:6m --yes`:                         `POST /api/v1/admin/retention?add={__name__="x"}:0h6m`,
		`replace x:1d`:                           `POST /api/v1/admin/retention?add=x:1d&replace=true`,
		`remove x`:                               `POST /api/v1/admin/retention?remove=x`,
		`undo --tenant=a`:                        `POST /api/v1/admin/retention?tenant=a&undo=true`,
		`end-grace --all-tenants`:                `POST /api/v1/admin/retention/end-grace?all_tenants=true`,
		`end-grace --policy=a`:                   `POST /api/v1/admin/retention/end-grace?policy=a`,
		`end-grace --tenant=a --dry-run`:         `GET /api/v1/admin/retention/end-grace?tenant=a`,
	} {
		asked, printed, err := ctl(t, answer, strings.Fields("retention "+command)...)
		require.NoError(t, err)
		asked, err = url.QueryUnescape(asked)
		require.NoError(t, err)
		require.Equal(t, want, asked)
		require.Contains(t, printed, "2 series, 9 samples, about 2.0 KiB per replica")
	}
}

func TestCtlRetentionSaysWhyPurgesWait(t *testing.T) {
	for _, command := range []string{"show", "end-grace"} {
		_, printed, err := ctl(t, `{"status":"success","data":{"buckets_due":1}}`, "retention", command)
		require.NoError(t, err)
		require.Contains(t, printed, "has led for an hour")
	}
}

func TestEveryPreviewNamesTheHiddenMetrics(t *testing.T) {
	const (
		report = `{"tenant":"a","hides":{"series":2},"metrics":[{"metric":"invoices","series":1,"samples":9,"bytes":2048}],"metric_count":2}`
		answer = `{"status":"success","data":{"hides":{"series":2},"effect":` + report + `,"effects":[` + report + `]}}`
	)
	for command, want := range map[string]string{
		"retention undo":                  "GET /api/v1/admin/retention/preview?undo=true",
		"tenants retention a 7d":          "GET /api/v1/admin/describe/tenant?retention=7d&tenant=a",
		"policies alter p --retention=7d": "GET /api/v1/admin/describe/policy?policy=p&retention=7d",
	} {
		asked, printed, err := ctl(t, answer, strings.Fields(command+" --dry-run")...)
		require.NoError(t, err)
		require.Equal(t, want, asked)
		require.Contains(t, printed, "invoices: 1 series, 9 samples, about 2.0 KiB\n")
		require.Contains(t, printed, "and 1 more metric\n")
	}
	asked, _, err := ctl(t, answer, "policies", "alter", "p", "--shards=3", "--dry-run")
	require.ErrorContains(t, err, "give one")
	require.Empty(t, asked)
}
