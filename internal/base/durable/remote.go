package durable

import "context"

// Range is a part of a file.
type Range struct{ Offset, Length int64 }

// RemoteFile is a File for reading whose bytes are far away, and cached here. An error of a read says
// nothing against the bytes. Its kind is Unavailable.
type RemoteFile interface {
	File
	// Reachable returns the reason if reads are known to fail now. It does not wait.
	Reachable() error
	// Prefetch brings ranges into the cache, by joined and concurrent requests. It takes only a fair
	// part of the cache for one of so many files.
	Prefetch(ctx context.Context, ranges []Range, files int) error
	// Cached reports whether the cache has the whole file.
	Cached() bool
	// Forget removes the file from the cache.
	Forget()
}
