// Package hatracker decides which of several Prometheus servers with the same series is stored.
//
// Such servers, usually an HA pair, are the replicas of one group. The metadata say for
// each group from which sample time on each replica was elected, so all nodes choose alike
// (PROTOCOL 28). A replica's samples of its own period are stored.
//
// For the others, the nodes track the span of sample times that is stored of the elected replica
// (sight.go). A sample within the span is dropped. One after it stays with its sender, until the
// span reaches it or the sender is elected (standby.go). One before it is looked up in the
// storage (copies.go). senders.go finds the group of series that have labels of their own.
//
// Replicas that share a queue cannot wait for each other (relay.go). Their samples are dropped for
// the whole failover time after the span, and a later one starts an election.
//
// Wrong labels and different targets cause warnings, but change no verdict. Some show in one request
// (labels.go), and the others only in the storage (watchlist.go, audit.go).
package hatracker
