package admin_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/ops/admin"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestPairsShowTheElectedServers(t *testing.T) {
	t.Parallel()
	var clock testserver.Clock
	n := startNode(t, testserver.HourlySettings(t.TempDir()), clock.Now)
	if list := get[[]admin.Pair](t, n, "pairs"); len(list) != 0 {
		t.Errorf("without HA pairs, the list is %+v", list)
	}
	post[any](t, n, "tenants/limits?all=true&limit=accept_ha_samples=true")
	send := func(server string, at time.Time, value float64) {
		t.Helper()
		status, text := testserver.Ask(t, "a write", func() (int, string) {
			return n.Write(t, "", map[string]string{"__name__": "up", "cluster": "eu", "__replica__": server}, prompb.Sample{Timestamp: at.UnixMilli(), Value: value})
		})
		if status/100 != 2 {
			t.Fatalf("the samples of server %s: %d %s", server, status, text)
		}
	}
	listed := func(server string, newest time.Time) (since string) {
		t.Helper()
		want := admin.Pair{Tenant: "anonymous", Cluster: "eu", Replica: server, LastSample: quorate.FormatTime(newest.UnixMilli())}
		testwait.Until(t, "a heartbeat", func() error {
			list := get[[]admin.Pair](t, n, "pairs")
			if len(list) == 1 {
				since, list[0].Since = list[0].Since, ""
			}
			if len(list) != 1 || list[0] != want {
				return fmt.Errorf("the list is %+v, want %+v", list, want)
			}
			return nil
		})
		return since
	}
	first := clock.Now().Truncate(time.Second)
	for _, at := range []time.Time{first.Add(-15 * time.Second), first} { // two scrapes show the interval
		send("a", at, 1)
		send("b", at, 2)
	}
	if since := listed("a", first); since != "the beginning" {
		t.Errorf("the first server counts from %s", since)
	}

	testserver.Allow503(t) // the node's lease ends, and the election takes a moment
	second := first
	for range 8 {
		clock.Move(15 * time.Second)
		second = second.Add(15 * time.Second)
		send("b", second, 2)
	}
	send("a", second, 1)
	if since, err := time.Parse(time.RFC3339, listed("b", second)); err != nil || !since.After(first) || since.After(second) {
		t.Errorf("the second server counts from %v, %v", since, err)
	}

	// One series has the samples of both.
	for at, want := range map[time.Time]string{first: "up == 1", second: "up == 2"} {
		if got := n.Query(t, "", want, at.UnixMilli()); len(got) != 1 || len(n.Query(t, "", "up", at.UnixMilli())) != 1 {
			t.Errorf("%s at %v: got %v, want one series", want, at, got)
		}
	}
}
