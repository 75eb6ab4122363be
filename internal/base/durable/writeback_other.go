//go:build !linux

package durable

import "os"

// startWriteback is not supported on this platform. The file's fsync writes everything.
func startWriteback(*os.File, int64, int64) {}

// SyncData is f.Sync on this platform.
func SyncData(f OSFile) error { return f.Sync() }
