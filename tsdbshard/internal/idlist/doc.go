// Package idlist stores append-only lists of ascending numbers, as runs of consecutive ones. They
// are the inverted index of an open set: the series of a label, and the labels of a name.
//
// Nothing here locks. One goroutine appends. A reader takes a Snapshot under the writer's lock, and
// reads it without that lock: later appends do not change it.
package idlist
