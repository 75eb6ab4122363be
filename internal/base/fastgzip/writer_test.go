package fastgzip

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"

	general "github.com/klauspost/compress/gzip"
)

// roundTrip writes a text in pieces, and reads it with the standard library.
func roundTrip(t *testing.T, text []byte, piece int, flush bool) (size int) {
	t.Helper()
	var stream bytes.Buffer
	check := func(end error) {
		r, err := gzip.NewReader(bytes.NewReader(stream.Bytes()))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(r); !errors.Is(err, end) || !bytes.Equal(got, text) {
			t.Fatalf("%d bytes in pieces of %d are read as %d others: %v", len(text), piece, len(got), err)
		}
	}
	w := NewWriter(&stream)
	for p := range slices.Chunk(text, piece) {
		if n, err := w.Write(p); err != nil || n != len(p) || flush && w.Flush() != nil {
			t.Fatalf("wrote %d of %d bytes: %v", n, len(p), err)
		}
	}
	if flush && len(text) > 0 {
		check(io.ErrUnexpectedEOF)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	check(nil)
	return stream.Len()
}

func TestAnyTextIsReadBack(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		size := []int{rng.IntN(20), rng.IntN(5000), blockBytes - 9 + rng.IntN(18), rng.IntN(3 * blockBytes)}[rng.IntN(4)]
		text, copies, skewed := []byte{0}, 1<<rng.IntN(12), rng.IntN(2) == 0
		for len(text) < size {
			switch distance := min(1+rng.IntN(1<<rng.IntN(17)), len(text), maxDistance+rng.IntN(2)); {
			case rng.IntN(copies) == 0:
				for range rng.IntN(1 << rng.IntN(12)) {
					text = append(text, text[len(text)-distance])
				}
			case skewed: // for a deep tree
				text = append(text, byte(bits.Len32(rng.Uint32())*4+rng.IntN(4)))
			default:
				text = append(text, byte(rng.Uint32()))
			}
		}
		roundTrip(t, text[:size], 1+size/(1+rng.IntN(5)), rng.IntN(3) == 0)
	}
}

func FuzzWriter(f *testing.F) {
	f.Add([]byte(`[1700000000,"1"],`), uint8(100))
	f.Fuzz(func(t *testing.T, text []byte, times uint8) {
		roundTrip(t, bytes.Repeat(text, int(times)), 1000, times%2 == 0)
	})
}

func TestAFailedWriteEndsTheStream(t *testing.T) {
	r, to := io.Pipe()
	r.Close()
	w := NewWriter(to)
	_, failed := w.Write(make([]byte, 2*blockBytes))
	for _, err := range []error{failed, w.Flush(), w.Close()} {
		if !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("the error is %v, want that of the pipe", err)
		}
	}
}

// counters returns the answer to a range selector.
func counters() (text []byte) {
	rng := rand.New(rand.NewPCG(1, 2))
	for series := range 100 {
		text = fmt.Appendf(text, `{"metric":{"__name__":"http_requests_total","job":"shop","pod":"shop-%x"},"values":[`, rng.Uint32())
		for i, v := 0, 0; i < 240; i, v = i+1, v+rng.IntN(10*series+1) {
			text = fmt.Appendf(text, `[%d.%03d,"%d"],`, 1_700_000_000+15*i+series, series, v)
		}
	}
	return text
}

func TestSamplesShrinkToAThird(t *testing.T) {
	text := counters()
	if size := roundTrip(t, text, len(text), false); size > len(text)/3 {
		t.Errorf("%d bytes became %d", len(text), size)
	}
}

func BenchmarkWriter(b *testing.B) {
	var stream bytes.Buffer
	text := counters()
	fastest, _ := general.NewWriterLevel(nil, general.BestSpeed)
	for name, open := range map[string]func() io.WriteCloser{
		"fastgzip":  func() io.WriteCloser { return NewWriter(&stream) },
		"klauspost": func() io.WriteCloser { fastest.Reset(&stream); return fastest },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				stream.Reset()
				w := open()
				if _, err := w.Write(text); err != nil || w.Close() != nil {
					b.Fatal(err)
				}
			}
			b.SetBytes(int64(len(text)))
			b.ReportMetric(float64(stream.Len())/float64(len(text)), "size")
		})
	}
}
