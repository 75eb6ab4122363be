package tlsfiles

import (
	"cmp"
	"log/slog"
	"sync"
	"sync/atomic"
)

// Status describes the certificates of a listener.
type Status struct {
	// Expiry is the next one among the certificates in use.
	Expiry Expiry
	// InUse says why these do not work, or is nil.
	InUse error
	// Rejected says why changed files are not in use, or is nil. A restart would load them.
	Rejected error
}

// Merge returns the status of a listener that needs the certificates of both.
func (s Status) Merge(other Status) Status {
	return Status{Expiry: s.Expiry.earlier(other.Expiry), InUse: cmp.Or(s.InUse, other.InUse), Rejected: cmp.Or(s.Rejected, other.Rejected)}
}

// Reloader holds the Bundle that a listener uses. It is safe for concurrent use.
type Reloader struct {
	reloading sync.Mutex // only Reload takes it, so readers never wait for a trial
	inUse     atomic.Pointer[Bundle]
	status    atomic.Pointer[Status]
}

// Open reads the files. It fails if one cannot be read, or if the key is not the certificate's. The first
// Reload tries them.
func Open(files Files) (*Reloader, error) {
	b, err := read(files, nil)
	if err != nil {
		return nil, err
	}
	r := new(Reloader)
	r.inUse.Store(b)
	r.status.Store(&Status{Expiry: b.expiry()})
	return r, nil
}

// InUse returns the Bundle for new connections.
func (r *Reloader) InUse() *Bundle { return r.inUse.Load() }

// Status returns the result of the last Reload.
func (r *Reloader) Status() Status { return *r.status.Load() }

// Read returns the content of the files without trying it. If they have not changed, that is InUse.
func (r *Reloader) Read(files Files) (*Bundle, error) {
	inUse := r.InUse()
	b, err := read(files, inUse)
	if err != nil {
		return nil, err
	}
	if err := b.checkComplete(inUse); err != nil {
		return nil, err
	}
	return b, nil
}

// Reload uses the content of the files from now on, unless it fails a trial that the Bundle in use passes.
// Each call repeats the trials, because their results change with time.
func (r *Reloader) Reload(files Files, try func(*Bundle) error, logger *slog.Logger) Status {
	r.reloading.Lock()
	defer r.reloading.Unlock()
	status := Status{InUse: try(r.InUse())}
	next, err := r.Read(files)
	if err != nil {
		status.Rejected = err
	} else if next != r.InUse() {
		if err := try(next); err != nil && status.InUse == nil {
			status.Rejected = err
		} else {
			r.inUse.Store(next)
			status.InUse = err
			logger.Info("certificates reloaded", "file", cmp.Or(files.Cert.Path, files.CA.Path))
		}
	}
	status.Expiry = r.InUse().expiry()

	before := r.status.Swap(&status)
	if status.InUse != nil && before.InUse == nil {
		logger.Error("the certificates in use do not work", "err", status.InUse)
	}
	if status.Rejected != nil && before.Rejected == nil {
		logger.Warn("changed certificates would not work, and the earlier ones stay in use", "err", status.Rejected)
	}
	return status
}
