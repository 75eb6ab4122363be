package promql

import (
	"math"
	"strconv"
	"sync"

	jsoniter "github.com/json-iterator/go"
	upstream "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/jsonutil"

	"github.com/quorate/quorate/internal/query/workers"
)

// resultEncoder writes the series of a result with the bytes of Prometheus' codec. It formats the time
// of a step once for all series, and a value once for as long as it repeats.
type resultEncoder struct {
	stream *jsoniter.Stream
	times  [1 << timeBits]encodedTime   // by a hash of the time
	bounds [1 << boundBits]encodedBound // by a hash of the bound
}

const timeBits = 12

// encodedTime is a point up to its value: [1700000000,
type encodedTime struct {
	time   int64
	length uint8
	text   [23]byte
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
		s.WriteVal(list)
		s.SetBuffer(append(append(s.Buffer()[:0], s.Buffer()[1:s.Buffered()-1]...), ','))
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
	s.WriteRaw(`{"metric":`)
	s.WriteVal(&of.Metric)
	b := append(s.Buffer(), `,"values":[`...)
	var value []byte // the last one
	for i, p := range of.Floats {
		b = e.appendTime(b, p.T)
		if i > 0 && math.Float64bits(p.F) == math.Float64bits(of.Floats[i-1].F) {
			b = append(b, value...)
			continue
		}
		from := len(b)
		if n := int64(p.F); float64(n) == p.F && n > 0 && n < 1<<53 {
			b = append(strconv.AppendInt(append(b, '"'), n, 10), `"],`...)
		} else {
			s.SetBuffer(b)
			jsonutil.MarshalFloat(p.F, s)
			b = append(s.Buffer(), `],`...)
		}
		value = b[from:]
	}
	s.SetBuffer(append(b[:len(b)-1], `]}`...))
}

func (e *resultEncoder) appendTime(b []byte, time int64) []byte {
	known := &e.times[uint64(time)*0x9e3779b97f4a7c15>>(64-timeBits)]
	if known.time == time && known.length > 0 {
		return append(b, known.text[:known.length]...)
	}
	e.stream.SetBuffer(append(b, '['))
	jsonutil.MarshalTimestamp(time, e.stream)
	more := append(e.stream.Buffer(), ',')
	known.time, known.length = time, uint8(copy(known.text[:], more[len(b):]))
	return more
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
