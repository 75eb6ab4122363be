// Package tombstone describes deletes: which series, which range of time, and at which log index. It
// tells which of them mask a block or a memcache (PROTOCOL 19). It removes no samples itself.
//
// Tombstones and their lists never change once they are in use, so views share them without a lock.
package tombstone
