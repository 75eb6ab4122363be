package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
)

const (
	// credentialsWait is how long requests wait for a lookup of credentials. It is shorter than a
	// node's probe of its archive, so that the probe reports the role and not its own timeout.
	credentialsWait = 7 * time.Second
	// credentialsTimeout ends the lookup itself. A slow role may still answer for later requests.
	credentialsTimeout = 30 * time.Second
	// credentialsReuse is how long a result stands, so that a role that fails is not asked for each request.
	credentialsReuse = 2 * time.Second
)

// errNotConfigured is returned by a source that is not in use. Messages leave that source out.
var errNotConfigured = errors.New("not configured")

// source is one way to get credentials, such as a cloud role.
type source[T any] struct {
	name  string // for operators
	fetch func(context.Context) (T, error)
}

// resolver runs one lookup of credentials at a time, and shares its result. The libraries would let
// requests queue behind a lock, whatever their contexts say, and then repeat the lookup for each.
type resolver[T any] struct {
	wait time.Duration // credentialsWait, except in tests

	mu   sync.Mutex
	last *lookup[T]
}

// lookup is one pass through the sources. The resolver's mutex guards the fields below done.
type lookup[T any] struct {
	began time.Time
	done  chan struct{}

	source   string   // the one that is asked, or was asked last
	failures []string // one for each source that has failed
	value    T
	found    bool
	ended    time.Time
}

// credentialsError says which sources have failed. It wraps none of their errors: a missing token
// file must not look like a missing object.
type credentialsError struct{ failures string }

// Error implements error.
func (e *credentialsError) Error() string { return "no credentials from " + e.failures }

// get returns the credentials of the first source that has some.
func (r *resolver[T]) get(ctx context.Context, sources ...source[T]) (none T, _ error) {
	l := r.start(ctx, sources)
	timer := time.NewTimer(r.wait - time.Since(l.began))
	defer timer.Stop()
	select {
	case <-l.done:
	case <-timer.C:
	case <-ctx.Done():
		return none, ctx.Err()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case l.found:
		return l.value, nil
	case l.ended.IsZero():
		return none, &credentialsError{failures: fmt.Sprintf("%s: timeout after %v", l.source, r.wait)}
	}
	return none, &credentialsError{failures: strings.Join(l.failures, "; nor from ")}
}

// start begins a lookup, unless one is running or has just ended. The lookup outlives the request
// that began it. Nobody waits for its goroutine, since minio-go's providers cannot be interrupted.
func (r *resolver[T]) start(ctx context.Context, sources []source[T]) *lookup[T] {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last == nil || !r.last.ended.IsZero() && time.Since(r.last.ended) >= credentialsReuse {
		r.last = &lookup[T]{began: time.Now(), done: make(chan struct{}), source: sources[0].name}
		go r.run(context.WithoutCancel(ctx), r.last, sources)
	}
	return r.last
}

func (r *resolver[T]) run(ctx context.Context, l *lookup[T], sources []source[T]) {
	ctx, cancel := context.WithTimeout(ctx, credentialsTimeout)
	defer cancel()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range sources {
		l.source = s.name
		r.mu.Unlock()
		value, err := s.fetch(ctx)
		r.mu.Lock()
		if err == nil {
			l.value, l.found = value, true
			break
		}
		if !errors.Is(err, errNotConfigured) {
			l.failures = append(l.failures, fmt.Sprintf("%s: %.2000s", s.name, err)) // it may quote a whole response
		}
	}
	l.ended = time.Now()
	close(l.done)
}
