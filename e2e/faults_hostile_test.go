//go:build faults

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"
)

func hostileFaults() []fault {
	return []fault{{"hostile tenant", "all inputs of the walk over the routes", (*trial).endureHostileTenant}}
}

// endureHostileTenant has a tenant send its inputs to small nodes. No probe of another tenant may fail, and
// their latency may at most double.
func (r *trial) endureHostileTenant() {
	r.restartWith("memory_bytes: 512MiB\n")
	now := time.Now()
	for _, in := range hostileSeries(now) {
		r.must(hostileClient{r.nodes[0].url("")}.store(r.t.Context(), in))
	}
	r.awaitProbes(r.nodes...)
	r.stopReaders() // they would take the shared processors from the probes
	baseline, err := measureLatencies(r.t.Context(), r.nodes)
	r.expect(err == nil, "before the hostile tenant: %v", err)

	attacking, done := context.WithCancel(r.t.Context())
	var attacker sync.WaitGroup
	attacker.Go(func() {
		defer done()
		r.sendHostileInputs(attacking, now)
	})
	during, broken := measureLatenciesWhile(r.t.Context(), r.nodes, func() bool { return attacking.Err() == nil })
	done()
	attacker.Wait()
	r.startReaders()

	r.expectRunning(r.nodes...)
	for i := range during {
		s := slowdown{"hostile tenant", r.nodes[i].name(), during[i], baseline[i]}
		r.slowdowns = append(r.slowdowns, s)
		broken = errors.Join(broken, s.check(), r.nodes[i].checkPeak(r.t))
	}
	r.expect(broken == nil, "hostile tenant: %v", broken)
	r.removeHostileData()
	r.restartWith("")
}

// restartWith restarts one node after the other, with some more settings.
func (r *trial) restartWith(settings string) {
	for _, s := range r.nodes {
		r.stop(s)
		r.must(os.WriteFile(filepath.Join(s.dir, "quorate.yml"), []byte(r.settingsOf(s)+settings), 0o600))
		r.start(s)
		r.awaitWrites(s)
	}
}

// sendHostileInputs sends the inputs that need no operator's token, each to the next node.
func (r *trial) sendHostileInputs(ctx context.Context, now time.Time) {
	sent := 0
	for _, a := range tenantAreas(now) {
		for _, e := range a.entries {
			for _, in := range e.inputs {
				if ctx.Err() != nil {
					return
				}
				sent++
				s, began := r.nodes[sent%len(r.nodes)], time.Now()
				// What the hostile tenant itself gets is judged on a single node.
				err := hostileClient{s.url("")}.send(ctx, in.at(e.path), func(context.Context) {})
				r.record("hostile.txt", fmt.Sprintf("%s to %s %s %s: %s: %v", clockTime(began), clockTime(time.Now()), s.name(), e.path, in.name, err))
			}
		}
	}
}

// removeHostileData leaves no failing rules in the status, and no samples for every later checksum and restore.
func (r *trial) removeHostileData() {
	for _, request := range [][2]string{
		{http.MethodDelete, "/config/v1/rules/small"},
		{http.MethodDelete, "/config/v1/rules/large"},
		{http.MethodPost, `/api/v1/admin/tsdb/delete_series?match[]={__name__!=""}`},
	} {
		r.await("the removal of the hostile tenant's data", func() error {
			status, text := sendAs(r.t.Context(), request[0], r.nodes[0].url(request[1]), hostileTenant, nil)
			if status/100 != 2 && status != http.StatusNotFound {
				return fmt.Errorf("%s: %d %s", request[1], status, text)
			}
			return nil
		})
	}
}
