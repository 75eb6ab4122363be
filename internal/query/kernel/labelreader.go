package kernel

import (
	"encoding/binary"
	"hash/maphash"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate/internal/base/cursor"
)

// noLabelName is not the name of any label, because it is not UTF-8.
const noLabelName = "\xff"

// labelCaches are the caches of an evaluation's labelReaders.
type labelCaches struct {
	keys, identities *seriesCache[string]
	labels           *seriesCache[labels.Labels]
}

func (e *Evaluation) labelCaches() (c labelCaches) {
	names, except := e.Plan.Labels()
	if e.Plan.Steps() > 0 && (except || len(names) > 0) {
		if c.labels = newSeriesCache[labels.Labels](e, "labels"); e.Plan.Aggregation != None {
			c.keys = newSeriesCache[string](e, "keys")
		}
	}
	switch {
	case len(e.Plan.Slices) == 0:
	case e.Plan.HashLabels:
		c.identities = newSeriesCache[string](e, "hashed identities")
	default:
		c.identities = newSeriesCache[string](e, "identities")
	}
	return c
}

func (c labelCaches) save() {
	c.keys.save()
	c.identities.save()
	c.labels.save()
}

// labelReader is a Scanner that looks for labels in the caches first.
type labelReader struct {
	Scanner
	keys, identities *cacheCursor[string]
	labels           *cacheCursor[labels.Labels]
	// unhashed selects the labels that a Merger reads. It is nil if no labels are hashed.
	unhashed *grouper
}

func (e *Evaluation) labelReader(s Scanner) labelReader {
	r := labelReader{Scanner: s, keys: e.caches.keys.cursor(), identities: e.caches.identities.cursor(), labels: e.caches.labels.cursor()}
	if e.Plan.HashLabels {
		if names, except := e.Plan.Labels(); !except {
			r.unhashed = new(newGrouper(append(names, VariantLabels()...), false))
		}
	}
	return r
}

// AppendKey implements Namer.
func (r *labelReader) AppendKey(dst []byte, series uint32) ([]byte, error) {
	if known := r.keys.get(series); known != nil {
		return append(dst, *known...), nil
	}
	all, err := r.Scanner.AppendKey(dst, series)
	if err == nil && r.keys.accepts() {
		r.keys.add(series, string(all[len(dst):]), len(all)-len(dst))
	}
	return all, err
}

// Labels implements Namer.
func (r *labelReader) Labels(series uint32) (labels.Labels, error) {
	if known := r.labels.get(series); known != nil {
		return *known, nil
	}
	ls, err := r.Scanner.Labels(series)
	if err == nil && r.labels.accepts() {
		r.labels.add(series, ls, int(ls.ByteSize()))
	}
	return ls, err
}

// identity returns the labels by which a Merger joins the states of a series. It overwrites a buffer.
func (r *labelReader) identity(buffer []byte, series uint32) ([]byte, error) {
	if known := r.identities.get(series); known != nil {
		return append(buffer[:0], *known...), nil
	}
	identity, err := r.AppendLabels(buffer[:0], series)
	if err != nil {
		return nil, err
	}
	if r.unhashed != nil {
		var hash [16]byte
		for i, seed := range identitySeeds {
			binary.LittleEndian.PutUint64(hash[8*i:], maphash.Bytes(seed, identity))
		}
		kept, _, _ := r.unhashed.keyOfBytes(identity) // a Scanner's own bytes are well-formed
		identity = cursor.AppendBytes(cursor.AppendBytes(append(identity[:0], kept...), []byte(noLabelName)), hash[:])
	}
	if r.identities.accepts() {
		r.identities.add(series, string(identity), len(identity))
	}
	return identity, nil
}

// identitySeeds are random, so that nobody can choose labels that collide.
var identitySeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}
