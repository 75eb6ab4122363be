// Package slab stores many small byte strings in few allocations, addressed by 32 bits. Rows that
// refer to them therefore need no pointers, and the garbage collector does not scan these rows.
//
// A Slab only grows. A Pool is a slab whose parts can be returned and used again.
//
// Nothing here locks. One goroutine writes. A reader takes a copy of Slab.Blocks under the
// writer's lock, and may then read all positions that existed, without that lock.
package slab
