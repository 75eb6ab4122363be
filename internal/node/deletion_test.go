package node

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestDeletedSeriesAreGoneFromOpenAndSealedBuckets(t *testing.T) {
	t.Parallel()
	var clock testserver.Clock
	n := startNodeAt(t, testserver.HourlySettings(t.TempDir()), clock.Now)
	start := clock.Now().Truncate(time.Hour)
	n.client().WriteJobs(t, start.Add(time.Second), 1)
	clock.Move(time.Hour)
	n.client().Seal(t, start, nil)
	n.client().WriteJobs(t, clock.Now(), 1)
	const counts = "sum by (job) (count_over_time(m[3h]))"
	ask := func() string { return fmt.Sprint(n.client().Query(t, "", counts, clock.Now().UnixMilli())) }
	if got := ask(); strings.Count(got, "2") != 4 {
		t.Fatalf("before: %s", got)
	}
	status, text := n.client().RequestAdmin(t, http.MethodPost, "/api/v1/admin/tsdb/delete_series?match[]="+url.QueryEscape(`m{job=~"a|b"}`), nil)
	if status != http.StatusNoContent {
		t.Fatalf("delete: %d %s", status, text)
	}
	want := ask()
	if strings.Contains(want, "job:a") || strings.Contains(want, "job:b") || strings.Count(want, "2") != 2 {
		t.Errorf("after the deletion: %s", want)
	}
	if status, text := n.client().RequestAdmin(t, http.MethodPost, "/api/v1/admin/tsdb/clean_tombstones", nil); status != http.StatusNoContent {
		t.Fatalf("clean: %d %s", status, text)
	}
	if got := ask(); got != want {
		t.Errorf("after cleaning: %s, want %s", got, want)
	}
	testwait.Until(t, "the files without the deleted samples to replace the others", func() error {
		samples := uint64(0)
		for _, set := range n.replicas.Sets() {
			if set.Record.Sealed != nil && set.Record.Bounds.Range.Start == start.UnixMilli() {
				samples += set.Record.Sealed.File.Samples
			}
		}
		if samples != 2 {
			return fmt.Errorf("the sealed files have %d samples, want the 2 that are left", samples)
		}
		return nil
	})
}
