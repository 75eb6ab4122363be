package interchange

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/textparse"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb"
	"github.com/prometheus/prometheus/tsdb/fileutil"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/quorate/quorate/internal/transfer/blockmerge"
	"github.com/quorate/quorate/internal/transfer/tsdbblock"
)

// appendedAtOnce is the number of samples that an appender holds in memory.
const appendedAtOnce = 5000

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// textParts divides an OpenMetrics file into a part for each UTC day. Its samples may be in
// any order of time, while the server wants one day after the other.
func (i *importer) textParts(ctx context.Context, path string) ([]*part, error) {
	samples := map[int64]uint64{} // by the start of their day
	hash := sha256.New()
	order := timeOrder{}
	err := readText(path, func(text []byte) error {
		hash.Write(text)
		return eachSample(ctx, text, func(p textparse.Parser, at int64, v float64) error {
			samples[blockmerge.DayOf(at)]++
			return order.check(p, at, v)
		})
	})
	if err != nil {
		return nil, fmt.Errorf("OpenMetrics file %s: %w", path, err)
	}
	if len(samples) == 0 {
		return nil, fmt.Errorf("OpenMetrics file %s has no samples", path)
	}
	content := string(hash.Sum(nil)) + strings.Join(i.cfg.External.Replica, "\n")
	var parts []*part
	for _, day := range slices.Sorted(maps.Keys(samples)) {
		p := &part{name: path, span: blockmerge.Span{Min: day, Max: day + blockmerge.Day - 1}, samples: samples[day]}
		p.id = partID(content, p.span)
		p.open = func(ctx context.Context) (source, error) {
			s, err := i.openText(ctx, path, day)
			if err != nil {
				return nil, fmt.Errorf("OpenMetrics file %s: %w", path, err)
			}
			return s, nil
		}
		parts = append(parts, p)
	}
	return parts, nil
}

// timeOrder has the newest sample of each series, by the hash of its labels.
type timeOrder map[uint64]textSample

type textSample struct {
	at    int64
	value uint64 // its bits
}

// check returns an error if a sample is not newer than those before it, unless it is a
// repetition. OpenMetrics wants this order, and the writer of blocks drops other samples
// without an error.
func (o timeOrder) check(p textparse.Parser, at int64, v float64) error {
	var series labels.Labels
	p.Labels(&series)
	key, next := series.Hash(), textSample{at, math.Float64bits(v)}
	if before, some := o[key]; some && at <= before.at && next != before {
		return fmt.Errorf("series %s is out of order: a sample at %s follows one at %s", series, formatTime(at), formatTime(before.at))
	}
	o[key] = next
	return nil
}

// textSource is a day of an OpenMetrics file, as a temporary block.
type textSource struct {
	*blockSource
	dir string

	path string
	// span has the selected times of the day.
	span blockmerge.Span
}

// openText writes the samples of a day to a temporary block.
func (i *importer) openText(ctx context.Context, path string, day int64) (_ *textSource, err error) {
	dir, err := os.MkdirTemp("", "quorate-import-")
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}()
	// The writer accepts samples that are up to half its span older than the newest one.
	w, err := tsdb.NewBlockWriter(slog.New(slog.DiscardHandler), dir, 2*blockmerge.Day)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if err := readText(path, func(text []byte) error { return appendDay(ctx, w, text, day) }); err != nil {
		return nil, err
	}
	if _, err := w.Flush(ctx); err != nil {
		return nil, err
	}
	blocks, err := tsdbblock.ListDirectory(ctx, dir, "", i.cfg.Logger)
	if err != nil {
		return nil, err
	}
	options := &blockmerge.Options{Span: i.cfg.Selection.span(), Selectors: i.selectors, External: i.cfg.External}
	plan, err := blockmerge.NewPlan(ctx, blocks, options)
	if err != nil {
		return nil, err
	}
	s := &textSource{&blockSource{}, dir, path, options.Span.Within(blockmerge.Span{Min: day, Max: day + blockmerge.Day - 1})}
	if len(plan.Parts) > 0 { // one block of one day
		s.reader = plan.Parts[0].Reader(tsdbblock.OpenInPlace)
	}
	return s, nil
}

// appendDay appends the samples of a day.
func appendDay(ctx context.Context, w *tsdb.BlockWriter, text []byte, day int64) error {
	var app storage.Appender
	pending := 0
	var lset labels.Labels
	err := eachSample(ctx, text, func(p textparse.Parser, at int64, v float64) error {
		if blockmerge.DayOf(at) != day {
			return nil
		}
		if app == nil {
			app = w.Appender(ctx)
		}
		p.Labels(&lset)
		if _, err := app.Append(0, lset, at, v); err != nil {
			return fmt.Errorf("series %s at %s: %w", lset, formatTime(at), err)
		}
		if pending++; pending < appendedAtOnce {
			return nil
		}
		err := app.Commit()
		app, pending = nil, 0
		return err
	})
	if app == nil {
		return err
	}
	if err != nil {
		return errors.Join(err, app.Rollback())
	}
	return app.Commit()
}

// Close removes the block.
func (s *textSource) Close() error { return errors.Join(s.blockSource.Close(), os.RemoveAll(s.dir)) }

// eachSample parses a text and passes its samples.
func eachSample(ctx context.Context, text []byte, do func(p textparse.Parser, at int64, v float64) error) error {
	return eachEntry(ctx, text, func(textparse.Parser, textparse.Entry) {}, do)
}

// eachEntry is eachSample that passes the other lines to describe.
func eachEntry(ctx context.Context, text []byte, describe func(textparse.Parser, textparse.Entry), do func(p textparse.Parser, at int64, v float64) error) error {
	p := textparse.NewOpenMetricsParser(text, labels.NewSymbolTable())
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		entry, err := p.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if entry != textparse.EntrySeries {
			describe(p, entry)
			continue
		}
		series, at, v := p.Series()
		if at == nil {
			return fmt.Errorf("series %s has no timestamp", series)
		}
		if err := do(p, *at, v); err != nil {
			return err
		}
	}
}

// readText maps a file into memory for the time of do, in UTF-8 with plain line ends. Files
// that are saved otherwise are converted to a temporary one.
func readText(path string, do func(text []byte) error) (err error) {
	mapped, err := fileutil.OpenMmapFile(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, mapped.Close()) }()
	text := mapped.Bytes()
	line, _, _ := bytes.Cut(text[:min(len(text), 64<<10)], []byte("\n"))
	if !bytes.HasPrefix(text, []byte("\ufeff")) && !bytes.HasPrefix(text, []byte("\xff\xfe")) && !bytes.HasPrefix(text, []byte("\xfe\xff")) && !bytes.HasSuffix(line, []byte("\r")) {
		return do(text)
	}
	plain, err := os.CreateTemp("", "quorate-import-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.Remove(plain.Name())) }()
	if err := errors.Join(copyPlain(plain, bytes.NewReader(text)), plain.Close()); err != nil {
		return err
	}
	converted, err := fileutil.OpenMmapFile(plain.Name())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, converted.Close()) }()
	return do(converted.Bytes())
}

// copyPlain copies a text without its byte order mark and carriage returns, in UTF-8.
func copyPlain(to io.Writer, from io.Reader) error {
	decoded := bufio.NewReader(transform.NewReader(from, unicode.BOMOverride(transform.Nop)))
	out := bufio.NewWriter(to)
	for {
		line, err := decoded.ReadBytes('\n')
		if before, cut := bytes.CutSuffix(line, []byte("\r\n")); cut {
			line = append(before, '\n')
		}
		_, _ = out.Write(line) // Flush returns the error
		switch {
		case errors.Is(err, io.EOF):
			return out.Flush()
		case err != nil:
			return err
		}
	}
}
