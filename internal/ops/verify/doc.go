// Package verify checks a data directory offline. It reads every byte of the server's
// files there and reports what is wrong, where, and what to do about it.
//
// It opens nothing for writing and repairs nothing. What can be repaired, the server
// repairs when it starts. A shared lock on the directory prevents a server from
// starting during the check.
//
// The metadata group is checked first. Its log is applied to a state machine in memory,
// so that the directories found can be compared with the replicas recorded for this
// node. That detects a replica whose directory is missing, which no check of files
// could.
//
// # Invariants
//
//  1. Nothing below the directory is written to.
//  2. A file that cannot be read is reported as a problem, and the check continues with
//     the rest. Only the end of the context stops it.
//  3. A note is about something that the next start resolves by itself, a problem about
//     something that it does not.
package verify
