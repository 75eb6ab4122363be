package interchange

import (
	"context"
	"fmt"
	"strings"

	"github.com/prometheus/prometheus/model/exemplar"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/metadata"
	"github.com/prometheus/prometheus/model/textparse"

	"github.com/quorate/quorate/tsdbshard"
)

// textExtras sends the exemplars and metadata of a day of an OpenMetrics file, which its temporary block cannot hold.
type textExtras struct {
	source *textSource
	writer *seriesWriter

	// family is the one that was described last. pending means that none of its series has carried the metadata yet.
	family   string
	metadata metadata.Metadata
	pending  bool
	// exemplars are those that were sent, by the hash of their series' labels.
	exemplars map[uint64]sentExemplars
	// rows is the number of exemplars and metadata in the writer's batch.
	rows int
}

type sentExemplars struct {
	last  exemplar.Exemplar
	count int
}

func (s *textSource) sendExtras(ctx context.Context, w *seriesWriter) error {
	if s.reader == nil {
		return nil
	}
	x := &textExtras{source: s, writer: w, exemplars: map[uint64]sentExemplars{}}
	err := readText(s.path, func(text []byte) error {
		return eachEntry(ctx, text, x.describe, func(p textparse.Parser, at int64, _ float64) error {
			if at >= s.span.Min && at <= s.span.Max {
				x.add(p, at)
			}
			if x.rows < w.samples && !w.batch.full(w.samples) {
				return nil
			}
			return x.flush(ctx)
		})
	})
	if err != nil || x.rows == 0 {
		return err
	}
	return x.flush(ctx)
}

// flush sends the batch after all earlier ones, so that the exemplars of a series stay in order.
func (x *textExtras) flush(ctx context.Context) error {
	x.rows, x.writer.within = 0, true
	return x.writer.flush(ctx)
}

// describe takes a line of metadata.
func (x *textExtras) describe(p textparse.Parser, entry textparse.Entry) {
	switch entry {
	case textparse.EntryType:
		name, kind := p.Type()
		x.of(name).Type = kind
	case textparse.EntryHelp:
		name, help := p.Help()
		x.of(name).Help = string(help)
	case textparse.EntryUnit:
		name, unit := p.Unit()
		x.of(name).Unit = string(unit)
	default: // a comment
	}
}

// of returns the metadata of a family, which becomes the current one.
func (x *textExtras) of(family []byte) *metadata.Metadata {
	if x.family != string(family) {
		x.family, x.metadata = string(family), metadata.Metadata{}
	}
	x.pending = true
	return &x.metadata
}

// add adds what the line of a sample at a time has beside its value.
func (x *textExtras) add(p textparse.Parser, at int64) {
	var e exemplar.Exemplar
	hasExemplar := p.Exemplar(&e)
	if !hasExemplar && !x.pending {
		return
	}
	var own labels.Labels
	p.Labels(&own)
	series, selected := x.source.reader.Rename(own)
	if !selected {
		return
	}
	x.writer.batch.begin(series)
	if x.pending && x.isOfFamily(own.Get(labels.MetricName)) {
		x.writer.batch.addMetadata(x.metadata)
		x.rows, x.pending = x.rows+1, false
	}
	if !e.HasTs {
		e.Ts = at
	}
	if hasExemplar {
		x.addExemplar(series, e)
	}
}

// isOfFamily reports whether a metric has the values of the current family, and not its times of creation.
func (x *textExtras) isOfFamily(name string) bool {
	switch suffix, related := strings.CutPrefix(name, x.family); suffix {
	case "", "_total", "_info", "_bucket", "_count", "_sum", "_gcount", "_gsum":
		return related
	}
	return false
}

// addExemplar adds an exemplar to the current series, unless it repeats the last one. Exporters do that until they have a new one.
func (x *textExtras) addExemplar(series labels.Labels, e exemplar.Exemplar) {
	key := series.Hash()
	sent := x.exemplars[key]
	if sent.count > 0 && e.Equals(sent.last) {
		return
	}
	x.exemplars[key] = sentExemplars{e, sent.count + 1}
	if sent.count == tsdbshard.MaxExemplars {
		x.writer.out.lose(fmt.Sprintf("series %s has over %d exemplars in a day, and the server keeps only the newest", series, tsdbshard.MaxExemplars))
	}
	x.writer.batch.addParsedExemplar(e.Labels, e.Ts, e.Value)
	x.rows++
}
