//go:build !linux

package durable

import "os"

// writeBack is not supported on this platform. The file's fsync writes everything.
func writeBack(*os.File, int64) error { return nil }

// SyncData is f.Sync on this platform.
func SyncData(f OSFile) error { return fsync(f) }
