package registry

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/base/waiting"
	"github.com/quorate/quorate/metasvc"
)

const (
	// FollowEvery is how often a file is compared with the cluster, and retryEvery how
	// often after an error.
	FollowEvery = 10 * time.Second
	retryEvery  = time.Second
	// leadsEvery is how often a node with a file looks whether it has become the leader.
	leadsEvery = 100 * time.Millisecond
)

// Follower keeps the cluster in the state of a file.
type Follower struct {
	Registry Registry
	// Path returns the path of the file; empty means that there is none.
	Path func() string
	// Leads reports whether this node leads the metadata group. Only its file counts, so
	// that nodes with different files do not undo each other's changes.
	Leads func() bool
	// Applied is told after each comparison why the cluster does not have the state of the file, or nil.
	// That is also so while there is no file, or another node leads.
	Applied func(error)
	Now     func() time.Time
	Logger  *slog.Logger

	// lastError is the error of the last pass. An error is logged when it lasts for more
	// than one pass, and once.
	lastError error
	logged    bool
	// ignored are the limits of the file that were logged as having no effect, and warnings
	// those about retentions.
	ignored, warnings []string
	// nameDoubts are the logged doubts about the names of tenants.
	nameDoubts []string
	// last is the content of the file at the last pass, if it was complete.
	last string
	// patternWarnings are the logged warnings about selectors and patterns.
	patternWarnings []string
}

// Run compares the cluster with the file until the context ends.
func (f *Follower) Run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for waiting.On(ctx, timer.C) == nil {
		next, err := waiting.ToTick(FollowEvery), error(nil)
		switch {
		case f.Path() == "":
			f.noteWithoutFile(ctx)
		case !f.Leads():
			next = leadsEvery
		default:
			var settled bool
			if settled, err = f.pass(ctx); !settled {
				next = retryEvery
			}
		}
		f.Applied(err)
		timer.Reset(next)
	}
}

// noteWithoutFile records that all settings have left the file, if the leader no longer has one.
func (f *Follower) noteWithoutFile(ctx context.Context) {
	if f.Leads() {
		_ = f.Registry.noteOrigins(ctx, File{}, nil) // the next pass tries again
	}
}

// pass makes the changes that are missing. It reports whether the next pass can wait.
func (f *Follower) pass(ctx context.Context) (settled bool, _ error) {
	path := f.Path()
	file, err := ReadFile(path)
	refused := err != nil
	if !f.isSteady(file) {
		return false, f.lastError // it may be half written, and would then remove the rest
	}
	if !refused {
		refused, err = f.apply(ctx, path, file)
	}
	if err == nil {
		f.lastError, f.logged = nil, false
		f.warn(ctx, path, file)
		return true, nil
	}
	lasts := f.lastError != nil && err.Error() == f.lastError.Error()
	if lasts && errors.Is(err, fs.ErrNotExist) { // an editor may remove it for a moment
		f.noteWithoutFile(ctx)
	}
	switch {
	case !lasts || f.logged || ctx.Err() != nil:
	case refused:
		f.Logger.Error("nothing of the tenants file is applied until its errors are corrected", "path", path, "err", err)
	default:
		f.Logger.Error("changes of the tenants file failed; all others are applied", "path", path, "err", err)
	}
	f.lastError, f.logged = err, lasts
	return false, err
}

// isSteady reports false for a complete file until a second pass has read the same.
func (f *Follower) isSteady(file File) bool {
	if !file.Complete {
		f.last = ""
		return true
	}
	last := f.last
	f.last = file.String()
	return f.last == last
}

// apply brings the cluster into the state of a file, and records which settings are the file's.
func (f *Follower) apply(ctx context.Context, path string, file File) (refused bool, _ error) {
	wanted := f.Registry.Completed(file)
	policies, tenants := f.Registry.Client.Map(), f.Registry.tenantsOf(wanted)
	changed, refused, err := f.Registry.Reconcile(ctx, wanted)
	if refused {
		return true, err
	}
	for _, what := range changed {
		f.Logger.Info("tenants file applied", "path", path, "change", what)
	}
	if len(changed) > 0 {
		f.warnOfShortenings(tenants, f.Registry.tenantsOf(wanted))
	}
	return false, errors.Join(err, f.Registry.noteOrigins(ctx, file, policies))
}

// warnOfShortenings logs what the new retentions of tenants delete.
func (f *Follower) warnOfShortenings(before, after map[string]metasvc.Tenant) {
	for _, name := range slices.Sorted(maps.Keys(before)) {
		was, is := before[name], after[name]
		effect := f.Registry.TenantShortening(was, is.Retention, f.Now()).String()
		if hasFilters := len(was.RetentionFilters)+len(is.RetentionFilters) > 0; hasFilters && f.Registry.MayKeepMore(is, was) {
			effect = fmt.Sprintf("expired series are hidden now, and purged after a week; quorate ctl retention show counts them; the filters were %v", was.RetentionFilters)
		}
		if effect != "" {
			f.Logger.Warn("retention shortened", "tenant", name, "effect", effect)
		}
		if is.PurgedUntil != 0 && f.Registry.MayKeepMore(was, is) {
			f.Logger.Warn("a longer retention does not bring back purged series", "tenant", name, "purged_until", time.UnixMilli(is.PurgedUntil).UTC())
		}
	}
}

// warn logs what has no effect in an applied file, once.
func (f *Follower) warn(ctx context.Context, path string, file File) {
	if len(file.Ignored) > 0 && !slices.Equal(f.ignored, file.Ignored) {
		f.Logger.Info("limits in the tenants file have no effect in Quorate", "path", path, "limits", file.Ignored)
	}
	f.ignored = file.Ignored
	doubts := file.NameDoubts(f.Registry.Client.Tenants())
	if len(doubts) > 0 && !slices.Equal(f.nameDoubts, doubts) {
		f.Logger.Warn("names in the tenants file may be misspelt", "path", path, "reasons", doubts)
	}
	f.nameDoubts = doubts
	patterns := file.PatternWarnings()
	if len(patterns) > 0 && !slices.Equal(f.patternWarnings, patterns) {
		f.Logger.Warn("patterns in the tenants file may not match what is meant", "path", path, "reasons", patterns)
	}
	f.patternWarnings = patterns
	var warnings []string
	for _, name := range slices.Sorted(maps.Keys(file.Tenants)) {
		if file.Tenants[name].Retention == "" {
			continue
		}
		if t, err := f.Registry.Find(ctx, name); err == nil { // it was found a moment ago
			if warning := f.Registry.RetentionWarning(t); warning != "" {
				warnings = append(warnings, warning)
			}
		}
	}
	for _, warning := range warnings {
		if !slices.Contains(f.warnings, warning) {
			f.Logger.Warn("a retention in the tenants file has no effect", "path", path, "reason", warning)
		}
	}
	f.warnings = warnings
}
