// Package testrig runs the writer, the reader and the deleter over real sets, in one process and
// without a server. Their tests share it, because a write or a deletion is checked by reading it back.
//
// A Rig has one tenant and four open buckets, and its clock stands still. A Keeper seals buckets and
// opens overlays. A Network connects several nodes, and fails where a test says.
//
// This package imports all three, so a test that uses it is an external one, as in package writer_test.
// Such tests import it with a dot, since most of their lines have several of its names.
package testrig
