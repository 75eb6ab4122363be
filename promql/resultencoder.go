package promql

import (
	"math"
	"slices"
	"sync"

	jsoniter "github.com/json-iterator/go"
	upstream "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/quorate/quorate/internal/query/workers"
	"github.com/quorate/quorate/internal/transfer/sampletext"
)

// resultEncoder writes the series of a result with the bytes of Prometheus' codec. It formats a
// value once for as long as it repeats.
type resultEncoder struct {
	stream *jsoniter.Stream
	clock  sampletext.Clock
	bounds [1 << boundBits]encodedBound // by a hash of the bound
}

var spareEncoders = sync.Pool{New: func() any {
	return &resultEncoder{stream: jsoniter.NewStream(jsoniter.ConfigCompatibleWithStandardLibrary, nil, 0)}
}}

// encode replaces the stream's buffer by the elements of a vector or a matrix, each followed by a comma.
func (e *resultEncoder) encode(piece parser.Value) {
	s := e.stream
	defer workers.Recover(&s.Error)
	s.Reset(nil)
	switch list := piece.(type) {
	case upstream.Vector:
		for i := range list {
			e.sample(&list[i])
			s.WriteMore()
		}
	case histogramPiece:
		e.histograms(&list.Matrix[0], list.from, list.to)
		s.WriteMore()
	case upstream.Matrix:
		for i := range list {
			e.series(&list[i])
			s.WriteMore()
		}
	}
}

func (e *resultEncoder) sample(of *upstream.Sample) {
	s := e.stream
	if of.H != nil {
		s.WriteVal(of)
		return
	}
	b := sampletext.AppendLabels(append(s.Buffer(), `{"metric":`...), of.Metric)
	s.SetBuffer(append(e.appendPoints(append(b, `,"value":`...), []upstream.FPoint{{T: of.T, F: of.F}}), '}'))
}

func (e *resultEncoder) series(of *upstream.Series) {
	s := e.stream
	if len(of.Floats) == 0 && len(of.Histograms) > 0 {
		e.histograms(of, 0, len(of.Histograms))
		return
	}
	if len(of.Floats) == 0 || len(of.Histograms) > 0 {
		s.WriteVal(of)
		return
	}
	b := sampletext.AppendLabels(append(s.Buffer(), `{"metric":`...), of.Metric)
	s.SetBuffer(append(e.appendPoints(append(b, `,"values":[`...), of.Floats), `]}`...))
}

// appendPoints appends at least one point, with commas between them.
func (e *resultEncoder) appendPoints(b []byte, points []upstream.FPoint) []byte {
	const pointBytes = 2 * sampletext.FieldBytes
	var last *sampletext.Field // the text of the value before
	var size int
	for i, p := range points {
		b = slices.Grow(b, pointBytes)
		text := (*[pointBytes]byte)(b[len(b):cap(b)])
		text[0] = '['
		at := 1 + e.clock.PutSeconds((*sampletext.Field)(text[1:]), p.T)
		text[at], text[at+1] = ',', '"'
		value := (*sampletext.Field)(text[at+2:])
		if i > 0 && math.Float64bits(p.F) == math.Float64bits(points[i-1].F) {
			repeated := *last
			*value = repeated
		} else {
			last, size = value, sampletext.PutFloat(value, p.F)
			value[size], value[size+1], value[size+2] = '"', ']', ','
		}
		b = b[:len(b)+at+size+5]
	}
	return b[:len(b)-1]
}

// appendTime appends a point up to its value: [1700000000,
func (e *resultEncoder) appendTime(b []byte, time int64) []byte {
	b, at := sampletext.Spare(append(b, '['), 1)
	return append(b[:at+e.clock.PutSeconds((*sampletext.Field)(b[at:]), time)], ',')
}

// piecesAtOnce is how many pieces of a result are encoded side by side.
const piecesAtOnce = 4

// appendPieces appends the elements of a few pieces, each followed by a comma.
func appendPieces(dst []byte, pieces []parser.Value) ([]byte, error) {
	var encoders [piecesAtOnce]*resultEncoder
	var running sync.WaitGroup
	for i := range pieces {
		if encoders[i] = spareEncoders.Get().(*resultEncoder); i > 0 {
			running.Go(func() { encoders[i].encode(pieces[i]) })
		}
	}
	encoders[0].encode(pieces[0])
	running.Wait()
	for _, e := range encoders[:len(pieces)] {
		if e.stream.Error != nil {
			return nil, e.stream.Error
		}
		dst = append(dst, e.stream.Buffer()...)
		spareEncoders.Put(e)
	}
	return dst, nil
}
