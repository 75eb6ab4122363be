package hatracker

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/quorate/quorate/internal/base/waiting"
	"github.com/quorate/quorate/internal/query/lookup"
	"github.com/quorate/quorate/internal/tenant/haclaim"
	"github.com/quorate/quorate/internal/tenant/limits"
	"github.com/quorate/quorate/internal/wire"
)

const (
	// auditPause is the pause after each audit, and auditTimeout its limit.
	auditPause, auditTimeout = 100 * time.Millisecond, 5 * time.Second
	// maxAudits limits the audits that wait.
	maxAudits = 32
	// maxDropped and maxStored limit the series of an audit. Dropped ones share a read.
	maxDropped, maxStored = 200, 16
	// minInterleaved is the number of samples from which their pattern is no accident.
	minInterleaved = 9
)

// audit compares watched series with the storage.
type audit struct {
	subject

	list     *watchlist
	options  limits.Pairs
	timing   timing
	suspects []suspect
}

// suspect is a series in an audit. It was watched from the sample time first to that of the example.
type suspect struct {
	haclaim.Example

	first int64
	// labels are canonical, or nil if they are invalid.
	labels []byte
	// fromBoth means that it came in the requests of several replicas.
	fromBoth bool
	// warning is the result. It is empty for a sound series.
	warning string
}

func (s *subject) maxSuspects() int {
	if s.dropped() {
		return maxDropped
	}
	return maxStored
}

// Run audits watched series and frees memory until the context ends.
func (e *Elections) Run(ctx context.Context) {
	expiry := time.NewTicker(time.Minute)
	defer expiry.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-expiry.C:
			e.expireWatched()
			e.expireRelays()
		case a := <-e.audits:
			if err := e.audit(ctx, a); err != nil { // the series stay due
				e.logger.Debug("audit of HA deduplication failed", "tenant_id", a.tenant, "err", err)
			}
			_ = waiting.For(ctx, auditPause) // the loop notices the end of the context
		}
	}
}

func (e *Elections) audit(ctx context.Context, a *audit) error {
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	// Series with distant times wait for the next audit, so that this one reads a short range.
	at := a.suspects[0].Time
	a.suspects = slices.DeleteFunc(a.suspects, func(s suspect) bool { return max(s.Time-at, at-s.Time) > a.timing.gap().Milliseconds() })
	mint, maxt := at-(a.timing.memory()+2*a.timing.gap()).Milliseconds(), at+2*a.timing.gap().Milliseconds()
	q, err := e.querier(ctx, a.tenant, mint, maxt)
	if err != nil {
		return err
	}
	defer q.Close() //nolint:errcheck // all data has been read
	find := a.findDuplicates
	if a.dropped() {
		find = a.findLost
	}
	if err := find(ctx, q, mint, maxt); err != nil {
		return err
	}
	for i := range a.suspects {
		s := &a.suspects[i]
		if a.list.record(s); s.warning != "" {
			e.tellOperator(a.tenant, s.warning, a.dropped())
		}
	}
	return nil
}

// findLost warns about the dropped series that the elected replica does not have.
func (a *audit) findLost(ctx context.Context, q storage.Querier, mint, maxt int64) error {
	series, stored := make(lookup.Series), make([]bool, len(a.suspects))
	for i, s := range a.suspects {
		if s.labels != nil {
			series.Add(s.labels, i)
		}
	}
	if len(series) == 0 {
		return nil
	}
	err := series.Times(ctx, q, mint, maxt, func(i int, times []int64) {
		// The gap allows for a slow remote-write shard of the elected replica.
		stored[i] = len(times) > 0 && times[len(times)-1] >= max(a.from, a.suspects[i].first-a.timing.gap().Milliseconds())
	})
	if err != nil {
		return err
	}
	text := ""
	for i, s := range a.suspects {
		if stored[i] || s.labels == nil {
			continue
		}
		if text == "" {
			text = fmt.Sprintf("replica %.100q of HA cluster %.100q has series that are not stored from the elected replica, such as %s, so they are lost; "+
				"give all replicas the same targets and external labels, or each shard its own value of the label %s",
				a.replica, a.group, describe(s.labels), a.options.ClusterLabel)
		}
		a.suspects[i].warning = text
	}
	return nil
}

// findDuplicates warns about the stored series that come from several servers.
func (a *audit) findDuplicates(ctx context.Context, q storage.Querier, mint, maxt int64) error {
	for i := range a.suspects {
		s := &a.suspects[i]
		if s.labels == nil {
			continue
		}
		own, label := decodeLabels(s.labels), ""
		if s.Up && s.Claim == haclaim.Unclaimed { // other metrics have their exporter's labels
			label = a.replicaLabelIn(own)
		}
		times, twin, err := readWithTwins(ctx, q, own, label, mint, maxt)
		if err != nil {
			return err
		}
		switch {
		case a.concurrent(times, twin, s.first):
			s.warning = fmt.Sprintf("%s is stored once for each value of %.100q, because it lacks %s; make both labels external labels of each server, "+
				"or set ha_cluster_label and ha_replica_label to those that the servers have", describe(s.labels), label, missingLabels(s.Traits, a.options))
		case !s.fromBoth && !interleaved(times, s.first):
		case s.Claim == haclaim.Unclaimed:
			s.warning = fmt.Sprintf("%s is stored from several servers, because it lacks %s; %s", describe(s.labels), missingLabels(s.Traits, a.options), setBothLabels)
		default:
			s.warning = fmt.Sprintf("%s is stored from several servers; give each server the external label %s, and only one of them the value %.100q",
				describe(s.labels), a.options.ReplicaLabel, a.replica)
		}
	}
	return nil
}

// replicaLabelIn returns the label that seems to name the server of a series, if any. The Prometheus
// operator calls it prometheus_replica.
func (a *audit) replicaLabelIn(series labels.Labels) (name string) {
	if series.Has(a.options.ReplicaLabel) {
		return a.options.ReplicaLabel
	}
	series.Range(func(l labels.Label) {
		if strings.HasSuffix(strings.TrimRight(l.Name, "_"), "replica") {
			name = l.Name
		}
	})
	return name
}

// readWithTwins returns the sample times of a series, and of its most recent twin. A twin differs
// only in the given label.
func readWithTwins(ctx context.Context, q storage.Querier, own labels.Labels, label string, mint, maxt int64) (times, twin []int64, err error) {
	without := func(l labels.Labels) labels.Labels { return labels.NewBuilder(l).Del(label).Labels() }
	common := without(own)
	var matchers []*labels.Matcher
	common.Range(func(l labels.Label) {
		matchers = append(matchers, &labels.Matcher{Type: labels.MatchEqual, Name: l.Name, Value: l.Value})
	})
	set := q.Select(ctx, false, &storage.SelectHints{Start: mint, End: maxt}, matchers...)
	for set.Next() {
		series := set.At()
		if !labels.Equal(without(series.Labels()), common) {
			continue
		}
		var found []int64
		it := series.Iterator(nil)
		for it.Next() != chunkenc.ValNone {
			found = append(found, it.AtT())
		}
		switch {
		case it.Err() != nil:
			return nil, nil, it.Err()
		case labels.Equal(series.Labels(), own):
			times = found
		case len(twin) == 0 || len(found) > 0 && slices.Max(found) > slices.Max(twin):
			twin = found
		}
	}
	return times, twin, set.Err()
}

// concurrent reports whether two series were both written for the failover time, from a sample time
// on. A server that replaces another overlaps with it only briefly.
func (a *audit) concurrent(x, y []int64, from int64) bool {
	return len(x) > 0 && len(y) > 0 && min(slices.Max(x), slices.Max(y))-max(x[0], y[0], from) >= time.Duration(a.timing).Milliseconds()
}

// interleaved reports whether sample times, at least all from a given one on, are those of two servers
// with one scrape interval: a short and a long step alternate, and their sum is constant.
func interleaved(times []int64, from int64) bool {
	if len(times) < minInterleaved {
		return false
	}
	start, _ := slices.BinarySearch(times, from)
	times = times[min(start, len(times)-minInterleaved):]
	interval := times[2] - times[0]
	tolerance, sign := interval/10, int64(1)
	if times[1]-times[0] > interval/2 {
		sign = -1
	}
	for i := 2; i < len(times); i, sign = i+1, -sign {
		before, step := times[i-1]-times[i-2], times[i]-times[i-1]
		if off := before + step - interval; max(off, -off) > 2*tolerance || sign*(step-before) <= tolerance {
			return false
		}
	}
	return true
}

func decodeLabels(canonical []byte) labels.Labels {
	var b labels.ScratchBuilder
	for it := wire.IterLabels(canonical); it.Next(); {
		b.Add(string(it.Name()), string(it.Value()))
	}
	return b.Labels()
}

// describe names a series in a warning, which must fit into a header.
func describe(canonical []byte) string {
	const maxBytes = 300
	text := decodeLabels(canonical).String()
	if len(text) > maxBytes {
		return strings.ToValidUTF8(text[:maxBytes], "") + "..."
	}
	return text
}
