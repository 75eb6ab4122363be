//go:build !darwin

package durable

// fsync is f.Sync on this platform.
func fsync(f OSFile) error { return f.Sync() }
