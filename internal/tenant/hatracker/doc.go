// Package hatracker decides which of several Prometheus servers with the same series is stored.
//
// Such servers, usually an HA pair, are the replicas of one group. The metadata say for
// each group from which sample time on each replica was elected, so all nodes choose alike
// (PROTOCOL 28). This package follows the elections on the write path, notes when samples
// of elected replicas arrive, and proposes another replica when one is silent.
//
// A request gets one of three answers: its samples are stored, they are dropped because the
// elected replica has the same ones, or the sender must keep them and send them again.
package hatracker
