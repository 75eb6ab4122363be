package remote

import (
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/relabel"

	"github.com/quorate/quorate/internal/tenant/haclaim"
	"github.com/quorate/quorate/internal/tenant/limits"
	"github.com/quorate/quorate/internal/wire"
)

// fact is what a tenant's options say about a series, whatever its samples are.
type fact struct {
	// dropped means that relabelling drops the series.
	dropped bool
	// traits and info are set with HA deduplication. info means that the metric is target_info.
	traits haclaim.Traits
	info   bool
	// server is the server of a pair that sends the series, or nil.
	server *server
}

// server is one of several Prometheus servers with the same series.
type server struct{ pair, replica string }

// seriesFacts remembers the facts of series by their keys, for tenants with rules for
// labels, so that their labels are parsed once. It is safe for concurrent use. The zero
// value is ready to use.
type seriesFacts struct {
	// tables are chosen by key, so that requests seldom wait for each other.
	tables  [64]factTable
	servers servers
}

type factTable struct {
	mu sync.RWMutex
	// known replaces before when it has factsPerTable entries.
	known, before map[wire.SeriesKey]fact
}

// factsPerTable is for two million series in all, whose facts take about 100 MB.
const factsPerTable = 16 << 10

// of returns the fact of series i of a request. rules are the request's labelRules.
func (f *seriesFacts) of(q *request, i int, rules uint64) fact {
	key := q.Series[i].Key
	key.Lo ^= rules
	t := &f.tables[key.Hi%uint64(len(f.tables))]
	if known, ok := t.get(key); ok {
		return known
	}
	var scratch [32]labelPair
	pairs, err := q.labelPairs(scratch[:0], q.messages[i])
	if err != nil {
		return fact{} // the series is refused for its labels later
	}
	var found fact
	from, isPair := serverOf(pairs, &q.options.Pairs)
	if q.options.Pairs.Enabled {
		name := labelValue(pairs, metricName)
		found.traits = haclaim.Traits{Up: string(name) == "up", HasCluster: from.pair != "", HasReplica: from.replica != ""}
		found.info = string(name) == "target_info"
	}
	if isPair {
		if max(len(from.pair), len(from.replica)) > q.limits.MaxValueBytes {
			return fact{} // likewise
		}
		known, full := f.servers.one(from)
		if full {
			f.forget()
		}
		found.server = known
	}
	_, keep := q.changeLabels(pairs)
	found.dropped = !keep
	t.put(key, found)
	return found
}

// forget forgets all facts, because they keep servers in memory.
func (f *seriesFacts) forget() {
	for i := range f.tables {
		t := &f.tables[i]
		t.mu.Lock()
		t.known, t.before = nil, nil
		t.mu.Unlock()
	}
}

func (t *factTable) get(key wire.SeriesKey) (fact, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	known, ok := t.known[key]
	if !ok {
		known, ok = t.before[key]
	}
	return known, ok
}

func (t *factTable) put(key wire.SeriesKey, f fact) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.known) >= factsPerTable || t.known == nil {
		t.known, t.before = make(map[wire.SeriesKey]fact), t.known
	}
	t.known[key] = f
}

// servers has each server once, so that its address identifies it.
type servers struct {
	mu  sync.Mutex
	all map[server]*server
}

// maxServers bounds the memory for servers to a few MB, with labels of usual length.
const maxServers = 4096

// one returns the server. full means that it has forgotten all others, of which there were
// too many.
func (s *servers) one(of server) (known *server, full bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if known = s.all[of]; known != nil {
		return known, false
	}
	full = len(s.all) >= maxServers
	if full || s.all == nil {
		s.all = make(map[server]*server)
	}
	s.all[of] = &of
	return &of, full
}

// serverOf returns the server that sent a series with these labels, and whether it has
// both labels that identify one.
func serverOf(pairs []labelPair, options *limits.Pairs) (s server, ok bool) {
	if !options.Enabled {
		return server{}, false
	}
	for _, p := range pairs {
		switch string(p.name) {
		case options.ClusterLabel:
			s.pair = string(p.value)
		case options.ReplicaLabel:
			s.replica = string(p.value)
		}
	}
	return s, s.pair != "" && s.replica != ""
}

// labelValue returns the value of a label, or nil.
func labelValue(pairs []labelPair, name string) []byte {
	for _, p := range pairs {
		if string(p.name) == name {
			return p.value
		}
	}
	return nil
}

// tenantLabel has the tenant's name during relabelling, as in Mimir.
const tenantLabel = "__meta_tenant_id"

// labelRules identifies all that changeLabels depends on, beside the labels.
func (q *request) labelRules() uint64 {
	if len(q.options.Relabel) == 0 {
		return q.options.LabelRules
	}
	return q.options.LabelRules ^ xxhash.Sum64String(q.tenantName)
}

// changeLabels applies the tenant's rules to the labels of a series, in Mimir's order: the label
// of a pair's server is removed, then the series is relabelled, then labels are dropped. It
// reports false if relabelling drops the series.
func (q *request) changeLabels(pairs []labelPair) ([]labelPair, bool) {
	options := q.options
	if _, isPair := serverOf(pairs, &options.Pairs); isPair {
		pairs = slices.DeleteFunc(pairs, func(p labelPair) bool { return string(p.name) == options.Pairs.ReplicaLabel })
	}
	if len(options.Relabel) > 0 {
		if _, duplicate := findDuplicate(pairs); duplicate {
			return pairs, true // the series is refused for it
		}
		list := make([]labels.Label, len(pairs))
		for i, p := range pairs {
			list[i] = labels.Label{Name: string(p.name), Value: string(p.value)}
		}
		builder := labels.NewBuilder(labels.New(list...)).Set(tenantLabel, q.tenantName)
		if !relabel.ProcessBuilder(builder, options.Relabel...) {
			return nil, false
		}
		pairs = pairs[:0]
		builder.Del(tenantLabel).Labels().Range(func(l labels.Label) {
			pairs = append(pairs, labelPair{[]byte(l.Name), []byte(l.Value)})
		})
	}
	return slices.DeleteFunc(pairs, func(p labelPair) bool { return slices.Contains(options.DropLabels, string(p.name)) }), true
}
