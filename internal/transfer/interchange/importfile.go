package interchange

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/objectstore"
	"github.com/quorate/quorate/internal/transfer/blockmerge"
	"github.com/quorate/quorate/internal/transfer/daysort"
	"github.com/quorate/quorate/remote/intake"
)

// StandardInput is the path that stands for ImportConfig.Stdin.
const StandardInput = "-"

// isFile reports whether a path is a file or a pipe.
func isFile(path string) bool {
	if path == StandardInput {
		return true
	}
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}

// fileImport is the part of an import that deals with files of samples.
type fileImport struct {
	// sorter has their samples. It is nil without files, and in a dry run.
	sorter *daysort.Sorter
	// skipped has the first error of each file with lines that were left out.
	skipped []error
}

// incomplete returns an error if lines were left out.
func (f *fileImport) incomplete() error {
	if len(f.skipped) == 0 {
		return nil
	}
	return fmt.Errorf("lines with errors are skipped:\n%w", errors.Join(f.skipped...))
}

func (f *fileImport) close() error {
	if f.sorter == nil {
		return nil
	}
	return f.sorter.Close()
}

// fileParts reads a file to its end, and divides it into a part for each UTC day. Its samples may be in
// any order, while the server wants one day after the other.
func (i *importer) fileParts(ctx context.Context, path string) (parts []*part, err error) {
	name := "file " + path
	if path == StandardInput {
		name = "standard input"
	}
	if err := i.startSorter(); err != nil {
		return nil, fmt.Errorf("create a temporary file; --scratch-dir says where: %w", err)
	}
	rows := newFileRows(i)
	report, err := i.readFile(ctx, path, rows)
	switch {
	case errors.Is(err, intake.ErrBadLines) && i.skipsBadLines():
		i.files.skipped = append(i.files.skipped, fmt.Errorf("%s: %w", name, err))
	case errors.Is(err, intake.ErrBadLines) && !i.cfg.Replace:
		return nil, fmt.Errorf("%s: %w; nothing was sent (--format or --columns names the format, and --continue-on-error skips such lines)", name, err)
	case err != nil:
		return nil, fmt.Errorf("%s: %w; nothing was sent", name, err)
	case len(rows.days) == 0:
		return nil, fmt.Errorf("%s has no samples", name)
	}
	if report.Markers > 0 {
		i.cfg.Logger.Info("a dump prints staleness markers as NaN, so each single NaN is imported as a marker; --param=nan=keep keeps them", "markers", report.Markers)
	}
	sorted, err := rows.finish()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	content := string(rows.hash.Sum(nil)) + strings.Join(i.cfg.External.Replica, "\n")
	for _, start := range slices.Sorted(maps.Keys(rows.days)) {
		day := rows.days[start]
		p := &part{id: partID(content, day.span), name: name, span: day.span, samples: day.samples, ofFile: true}
		if day.span.Min == untimed {
			at := i.cfg.Now().UnixMilli()
			p.span, p.untimed = blockmerge.Span{Min: at, Max: at}, true
		}
		p.span = p.span.Within(rows.selected)
		from := &fileSource{rows: sorted[start], span: p.span, families: rows.families}
		p.open = func(context.Context) (source, error) { return from, nil }
		parts = append(parts, p)
	}
	return parts, nil
}

// startSorter creates the sorter, if it is needed and missing.
func (i *importer) startSorter() error {
	if i.files.sorter != nil || i.cfg.DryRun {
		return nil
	}
	dir, err := (&scratch{cfg: &i.cfg}).makeParent()
	if err != nil {
		return err
	}
	i.files.sorter, err = daysort.New(dir)
	return err
}

// skipsBadLines reports whether the import goes on after such lines. A replacing one might delete the server's copy of their samples.
func (i *importer) skipsBadLines() bool { return i.cfg.ContinueOnError && !i.cfg.Replace }

// readFile passes the samples of a file to rows.
func (i *importer) readFile(ctx context.Context, path string, rows *fileRows) (intake.FileReport, error) {
	// No context ends the read of a pipe whose writer is silent, so that read has a goroutine of its own.
	content, w := io.Pipe()
	defer func() { _ = content.Close() }() // closing a pipe never fails
	defer context.AfterFunc(ctx, func() { _ = w.CloseWithError(ctx.Err()) })()
	go func() { _ = w.CloseWithError(i.copyFile(w, path)) }()
	samples, isBucketFile := objectstore.PeekBucketFile(content)
	if isBucketFile { // the error of a bad line would quote its keys
		return intake.FileReport{}, errors.New("it describes a bucket, which only a regular file can do; $(NAME) in Thanos' file takes a key from the environment")
	}
	return intake.ReadFile(ctx, samples, &intake.File{
		FileOptions: i.cfg.Files, Now: time.UnixMilli(untimed), SkipBadLines: i.skipsBadLines(), Replaces: i.cfg.Replace, Store: rows.store,
	})
}

func (i *importer) copyFile(to io.Writer, path string) error {
	if path == StandardInput {
		_, err := io.Copy(to, i.cfg.Stdin)
		return err
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, file)
	return errors.Join(err, file.Close())
}
