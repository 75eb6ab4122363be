// Package clusterstate is the state machine of the metadata as a pure value. It
// contains the records, the commands that change them, and the Map that routes
// requests.
//
// Users are not meant to import this package: it is a part of the server.
//
// Invariants:
//   - Nothing here reads a clock, waits, starts a goroutine or does I/O. A test in
//     internal/testing/lint checks this.
//   - The same commands produce the same state on every replica.
//   - The fields of commands and records define their encoding (internal/base/structcodec).
//   - Records are immutable. A change makes a new record.
package clusterstate
