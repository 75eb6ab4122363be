// Package hatracker stores each target of an HA pair from one server at a time (PROTOCOL 28).
//
// The servers may send to different nodes, so one node judges all series of a target: the leader of one current set (leaders.go).
// It divides the target's time into turns (target.go), and stores a value if its time is in its server's turn (values.go).
// A standby's values are held until the owner's of their time have come. If those are overdue, the standby's turn begins
// (failover.go), and the judge stores what it holds (sweep.go). So no sender waits. Staleness markers have a rule of their own (markers.go).
//
// The table is only a cache: a new judge reads each target from the storage (load.go), and tells the server of its
// samples by their times (stranger.go). The metadata list an elected server for each pair (elections.go), which only breaks ties.
package hatracker
