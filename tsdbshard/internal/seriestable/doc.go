// Package seriestable has the series of an open set: their refs, tenants and labels, the inverted
// index, and the newest sample of each. It knows nothing of other samples.
//
// Invariants:
//
//   - Refs, and the numbers of labels and label names, are dense and assigned in order. They never
//     change (PROTOCOL 20).
//   - The hashes have random seeds. These affect only where something is looked up, never the result.
//   - Nothing here locks. Only the goroutine that applies changes a Table, under the shard's lock.
//     Other goroutines call the methods of Table, Tenant and Row under the read lock.
//   - A Catalog and an idlist.Snapshot need no lock, and stay valid whatever is defined later.
package seriestable
