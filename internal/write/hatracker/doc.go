// Package hatracker stores each target of an HA pair from one server at a time (PROTOCOL 28).
//
// The servers may send to different nodes, so one node judges all series of a target: the leader of one
// current set (leaders.go). Its table (table.go) remembers the turns of the target's servers (target.go), and
// holds a standby's samples until the owner's of their time have come (series.go). If those are overdue, the
// whole target changes its server at one sample time, and the held samples are stored after all. So no sender waits.
//
// Older samples only fill gaps (runs.go). Held samples that no later request would release, such as
// staleness markers, are stored by the judge itself (sweep.go).
//
// The table is only a cache: a new judge reads each series from the storage. The metadata list an elected
// server for each pair (elections.go), which matters only if the stored times do not show whose they are.
package hatracker
