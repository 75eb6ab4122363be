package interchange

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/datadir/salvage"
)

const (
	defaultBatchSamples = 20_000
	defaultConcurrency  = 2
	defaultPatience     = 10 * time.Minute

	// refusalsListed is the number of refusals that are listed; further ones are only
	// counted.
	refusalsListed = 10
)

// ImportConfig configures an Import. The zero value of a field means its default.
type ImportConfig struct {
	// Endpoint is the server to write to.
	Endpoint Endpoint
	// Paths are TSDB data directories, single blocks and OpenMetrics files, or else Quorate's
	// own files. Servers are read by remote read. At least one of either is required.
	Paths   []string
	Servers []Endpoint
	// Archive, unless nil, is read instead of any of those.
	Archive *salvage.Archived
	// Stored is for Quorate's own files.
	Stored StoredConfig
	// Oldest, unless nil, returns the time (ms) before which the samples of a series of those files are left out.
	Oldest func(quorate.TenantID, labels.Labels) int64
	// Selection selects the samples to import.
	Selection Selection
	// External selects the external labels of Thanos' blocks that are added to series.
	External ExternalLabels
	// Replace deletes the server's samples of a block's series in the block's time
	// range before the block is written. Otherwise, the first value of a series at a
	// timestamp stays.
	Replace bool
	// Admin is the server's admin listener, which deletes samples. Only Replace needs
	// it.
	Admin Endpoint
	// BatchSamples is the approximate number of samples per request; 0 means 20,000.
	BatchSamples int
	// Concurrency is the maximum number of requests in flight; 0 means 2.
	Concurrency int
	// StateFile records the progress, so that the same import can be resumed after an
	// interruption. If it is empty, nothing is recorded.
	StateFile string
	// DryRun finds and counts the samples to import, and sends nothing.
	DryRun bool
	// ContinueOnError skips and counts samples that the server refuses with a 400.
	// Otherwise, the first refusal ends the import.
	ContinueOnError bool
	// Patience is how long a request is retried while the server is unreachable or
	// returns 429 or 5xx; 0 means 10 minutes.
	Patience time.Duration
	// Logger logs messages for the user; nil discards them.
	Logger *slog.Logger
	// Progress, unless nil, is called by one goroutine at a time and must not block.
	Progress func(ImportProgress)
	// Now returns the time until which servers are read; nil means time.Now.
	Now func() time.Time
}

func (c ImportConfig) withDefaults() ImportConfig {
	c.BatchSamples = cmp.Or(c.BatchSamples, defaultBatchSamples)
	c.Concurrency = cmp.Or(c.Concurrency, defaultConcurrency)
	c.Patience = cmp.Or(c.Patience, defaultPatience)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Progress == nil {
		c.Progress = func(ImportProgress) {}
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	return c
}

// Validate returns an error if the configuration is invalid.
func (c *ImportConfig) Validate() error {
	errs := []error{c.Endpoint.Validate()}
	if c.Replace {
		errs = append(errs, c.Admin.Validate())
	}
	if len(c.Paths)+len(c.Servers) == 0 && c.Archive == nil {
		errs = append(errs, errors.New("nothing to import"))
	}
	for i := range c.Servers {
		errs = append(errs, c.Servers[i].Validate())
	}
	if c.BatchSamples < 0 || c.Concurrency < 0 || c.Patience < 0 {
		errs = append(errs, fmt.Errorf("batch of %d samples, concurrency of %d, patience of %s: must not be negative", c.BatchSamples, c.Concurrency, c.Patience))
	}
	_, err := c.Selection.parse()
	return errors.Join(append(errs, err)...)
}

// ImportProgress is how far an import is.
type ImportProgress struct {
	// Done and Total count samples, according to the blocks' metadata. With InBlocks they count
	// blocks, because the samples of a source are not known before they are read.
	Done, Total uint64
	InBlocks    bool
	// Written is the number of samples that this run has written.
	Written uint64
}

// ImportReport is the result of an import, or of a dry run.
type ImportReport struct {
	// Blocks are the blocks found, in the order of their import.
	Blocks []BlockReport
	// Series is the number of different series sent, Samples the number of samples
	// written, Histograms the number of native histograms among them.
	Series, Samples, Histograms uint64
	// Replaced is the number of existing series whose samples were deleted, summed over
	// the blocks.
	Replaced uint64
	// Refused is the number of samples that the server refused. Refusals has the
	// reasons of the first few.
	Refused  uint64
	Refusals []string
	// Requests is the number of requests that the server answered, Retries the number
	// of repeated ones, Bytes the size of their bodies.
	Requests, Retries uint64
	Bytes             uint64
	// Tenants are those in Quorate's own files. Unreadable says what cannot be read of the
	// files. WithoutDeletions is the number of those whose later deletions are not known.
	// Outvoted are the replicas that were left out because they differ from a majority.
	Tenants          []StoredTenant
	Unreadable       []string
	Outvoted         []string
	WithoutDeletions int
	// Elapsed is the duration of the import.
	Elapsed time.Duration
}

// BlockReport is one block of an import.
type BlockReport struct {
	// ID is the block's ULID, Dir its directory.
	ID, Dir string
	// MinTime and MaxTime (ms) are the closed range that is imported; MinTime is
	// greater than MaxTime if it is empty.
	MinTime, MaxTime int64
	// Series and Samples are the numbers to import according to the block's metadata,
	// or an estimate if only a part is selected.
	Series, Samples uint64
	// Earlier is the number of samples imported by earlier runs. Done reports whether
	// that is all of them.
	Earlier uint64
	Done    bool
}

// skipped returns the number of blocks that earlier runs have completely imported.
func (r *ImportReport) skipped() (n int) {
	for _, b := range r.Blocks {
		if b.Done && b.MinTime <= b.MaxTime { // the others are outside the range
			n++
		}
	}
	return n
}

// Import writes the samples of TSDB blocks to a server. The report is valid also if
// there is an error. After an interruption, the same call resumes at the position in
// the state file.
func Import(ctx context.Context, cfg ImportConfig) (ImportReport, error) {
	if err := cfg.Validate(); err != nil {
		return ImportReport{}, fmt.Errorf("import: %w", err)
	}
	cfg = cfg.withDefaults()
	start := time.Now()
	i := &importer{cfg: cfg, batch: newBatch(), builder: labels.NewBuilder(labels.EmptyLabels())}
	err := i.run(ctx)
	i.report.Series = i.seen.count()
	if i.stored != nil {
		i.report.Tenants, i.report.Unreadable = i.stored.list(), i.stored.losses.Lines()
	}
	i.report.Elapsed = time.Since(start)
	if err != nil {
		err = fmt.Errorf("import: %w", err)
	}
	return i.report, err
}

// importer is one run of Import. It reads and encodes in the caller's goroutine; its
// outbox sends.
type importer struct {
	cfg       ImportConfig
	selectors [][]*labels.Matcher
	blocks    []blockDir
	stored    *storedPlan // nil unless the blocks are Quorate's own
	missed    error       // about skipped blocks; it fails the import at its end
	state     *importState
	record    *importRecord
	batch     *batch
	builder   *labels.Builder
	out       *outbox
	report    ImportReport
	seen      distinct // series already sent
}

func (i *importer) run(ctx context.Context) (err error) {
	if i.selectors, err = i.cfg.Selection.parse(); err != nil {
		return err
	}
	if i.blocks, err = i.findSources(ctx); err != nil {
		return err
	}
	if err := i.cfg.External.assign(i.blocks); err != nil {
		return err
	}
	i.state = &importState{Version: importStateVersion}
	if i.cfg.StateFile != "" {
		if i.state, err = readImportState(i.cfg.StateFile); err != nil {
			return err
		}
	}
	i.record = i.state.record(&i.cfg.Endpoint, &i.cfg.Selection, i.cfg.Replace)
	if err := i.plan(ctx); err != nil {
		return err
	}
	var d *deleter
	if i.cfg.Replace {
		i.startReplacing()
		d = newDeleter(&i.cfg)
	}
	if i.cfg.DryRun {
		return nil
	}
	if skipped := i.report.skipped(); skipped > 0 {
		i.cfg.Logger.Info("skipping blocks imported by an earlier run; delete the state file to send them again", "blocks", skipped, "state", i.cfg.StateFile)
	}
	if d != nil {
		if err := d.check(ctx); err != nil {
			return err
		}
	}
	// Save it before sending anything, so that an unwritable state file is reported now
	// and not after hours.
	data, err := i.state.encode()
	if err != nil {
		return err
	}
	if err := publishState(i.cfg.StateFile, data); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	i.out = newOutbox(cancel, i)
	if err := i.out.close(i.sendAll(ctx, d)); err != nil || i.stored == nil {
		return errors.Join(err, i.missed)
	}
	return i.endStored()
}

// sendAll sends the rest of all blocks.
func (i *importer) sendAll(ctx context.Context, d *deleter) error {
	if i.stored != nil {
		if err := i.checkTenancy(ctx); err != nil {
			return err
		}
	}
	for _, group := range groups(i.report.Blocks) {
		if err := i.sendGroup(ctx, d, group); err != nil {
			return err
		}
	}
	return nil
}

// sendGroup sends the rest of a group of blocks that overlap in time.
func (i *importer) sendGroup(ctx context.Context, d *deleter, group []int) error {
	if d != nil {
		if err := i.clear(ctx, d, group); err != nil {
			return err
		}
	}
	for _, n := range group {
		if i.report.Blocks[n].Done {
			continue
		}
		send := i.sendBlock
		if i.blocks[n].stored != nil {
			send = i.sendStored
		}
		if err := send(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// plan determines the amount of work.
func (i *importer) plan(ctx context.Context) error {
	for n := range i.blocks {
		r, err := i.planBlock(ctx, &i.blocks[n])
		if err != nil {
			return err
		}
		i.report.Blocks = append(i.report.Blocks, r)
	}
	return nil
}

func (i *importer) planBlock(ctx context.Context, b *blockDir) (BlockReport, error) {
	meta := &b.meta
	r := BlockReport{ID: b.id(), Dir: b.dir, Series: meta.Stats.NumSeries}
	// A block's MaxTime is exclusive.
	r.MinTime, r.MaxTime = i.cfg.Selection.clip(meta.MinTime, meta.MaxTime-1)
	if r.MinTime > r.MaxTime {
		r.Series, r.Done = 0, true
		return r, nil
	}
	share := float64(r.MaxTime-r.MinTime+1) / float64(meta.MaxTime-meta.MinTime)
	if len(i.selectors) > 0 && meta.Stats.NumSeries > 0 && b.stored == nil {
		reader, err := b.open(ctx)
		if err != nil {
			return r, err
		}
		r.Series, err = reader.count(ctx, beforeExtension(i.selectors, b.external))
		if err = errors.Join(err, reader.Close()); err != nil {
			return r, fmt.Errorf("block %s: %w", b.dir, err)
		}
		share *= float64(r.Series) / float64(meta.Stats.NumSeries)
	}
	r.Samples = uint64(share * float64(meta.Stats.NumSamples))
	if s, begun := i.record.Blocks[r.ID]; begun {
		if s.Labels != externalText(b.external) {
			// It was started with other external labels.
			delete(i.record.Blocks, r.ID)
			return r, nil
		}
		r.Earlier, r.Done = s.Samples, s.Done
	}
	return r, nil
}

// sendBlock sends the rest of a block. It returns after all of it was acknowledged.
func (i *importer) sendBlock(ctx context.Context, n int) (err error) {
	plan := i.report.Blocks[n]
	reader, err := i.blocks[n].open(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, reader.Close()) }()
	at := i.record.Blocks[plan.ID]
	at.Labels = externalText(i.blocks[n].external)
	i.out.startBlock(n, at)
	first := sliceStart(plan.MinTime)
	if at.Samples > 0 {
		first = max(first, at.Slice)
	}
	for slice := first; slice <= plan.MaxTime; slice += sliceSpan {
		after := uint64(0)
		if slice == at.Slice {
			after = at.Series
		}
		mint, maxt := max(slice, plan.MinTime), min(slice+sliceSpan-1, plan.MaxTime)
		err := reader.attempt(ctx, func(ctx context.Context) error {
			return i.sendSlice(ctx, reader, i.blocks[n].external, position{slice, after}, mint, maxt)
		})
		if err != nil {
			return fmt.Errorf("block %s: %w", plan.ID, err)
		}
	}
	return i.out.endBlock(true)
}

// sendSlice sends the series of a slice after the position after.
func (i *importer) sendSlice(ctx context.Context, reader source, external labels.Labels, after position, mint, maxt int64) error {
	i.batch = newBatch() // an earlier attempt may have left something
	// within is true because the slice may continue the previous slice's last series.
	w := &sliceWriter{out: i.out, batch: i.batch, samples: i.cfg.BatchSamples, position: after, within: true}
	err := reader.each(ctx, beforeExtension(i.selectors, external), after.series, mint, maxt, func(series storage.ChunkSeries, reference uint64) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		w.deltas = reader.hasDeltas()
		lset := extended(series.Labels(), external, i.builder)
		sent, err := w.write(ctx, lset, series, mint, maxt)
		if err != nil {
			return fmt.Errorf("series %s: %w", lset, err)
		}
		if sent {
			i.seen.add(lset.Hash())
		}
		return w.endSeries(ctx, reference)
	})
	if err != nil {
		return err
	}
	// The whole slice is finished, so the position is the start of the next.
	w.position = position{slice: after.slice + sliceSpan}
	return w.flush(ctx)
}
