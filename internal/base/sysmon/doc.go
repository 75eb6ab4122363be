// Package sysmon makes the Go runtime's monitor thread poll less often, on Linux.
//
// The monitor looks for goroutines that block in system calls. Whenever an idle process wakes,
// it polls every 20 µs until the process is idle again. A lightly loaded node wakes dozens of
// times a second, and would spend a quarter of its CPU time on these polls.
//
// The runtime has no setting for this, but the kernel may extend each sleep of a thread by that
// thread's timer slack. Without privileges, a thread can set only its own slack, and the monitor
// runs no goroutines. So Relax sets the slack of all threads, and the others take it back in
// Exempt.
//
// A relaxed monitor is late to notice a blocked goroutine. So each fsync goes through Blocking.
package sysmon
