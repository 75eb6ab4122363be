// Package backlog notices tenants that deliver old samples, so that their rate limits can ask for
// retries (limits.Rates.NoteBacklog).
package backlog

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
)

// minAge is the age of a request's newest sample from which the request is part of a backlog.
const minAge = time.Minute

// Appender stores the rows of a request, as remote.Appender does.
type Appender interface {
	Append(ctx context.Context, tenant quorate.TenantID, request *wire.WriteRequest) (wire.WriteResult, error)
}

// Watcher is an Appender that passes all requests on to Next.
type Watcher struct {
	Next Appender
	// Note is called for each request that is part of a backlog, before it is stored.
	Note func(ctx context.Context, tenant quorate.TenantID)
	// Now is the clock.
	Now func() time.Time
}

// Append implements Appender.
func (w Watcher) Append(ctx context.Context, tenant quorate.TenantID, request *wire.WriteRequest) (wire.WriteResult, error) {
	if onlyBefore(request, w.Now().Add(-minAge).UnixMilli()) {
		w.Note(ctx, tenant)
	}
	return w.Next.Append(ctx, tenant, request)
}

// onlyBefore reports whether a request has samples, and all are before a time (ms). For a sender
// that is up to date, it reads one sample.
func onlyBefore(request *wire.WriteRequest, t int64) bool {
	if request.Newest >= t || slices.ContainsFunc(request.Timestamps, func(at int64) bool { return at >= t }) {
		return false
	}
	for i := range request.Histograms {
		if request.Histograms[i].Timestamp >= t {
			return false
		}
	}
	return len(request.Timestamps)+len(request.Histograms) > 0
}
