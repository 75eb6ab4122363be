// Package declared compares what the files of a node declare with what is in force (PROTOCOL 11).
//
// Each node tells the metadata leader what its settings and its tenants file ask of the policies.
// The leader alters the default policy when all nodes run with a changed setting. Whatever still
// differs goes into the list of problems.
//
// Files and quorate ctl both change the default policy. A three-way merge keeps them apart: each
// node remembers the values at which its settings and the policy last agreed.
//
// Invariants:
//
//   - Settings replace only a value that they once had. So neither an upgrade nor a restart undoes
//     a command.
//   - A doubtful retention shortens no policy.
//   - A node that has lost its agreed values causes no change.
//   - Reading the files again changes no setting. It can only keep buckets from being dropped.
package declared
