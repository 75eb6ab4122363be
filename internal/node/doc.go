// Package node builds one process: it opens the packages in order, connects them
// through the interfaces they declare, serves HTTP, and closes everything in the
// reverse order. It is the only place of construction, for the command and for
// tests.
//
// The order of opening is: identity, Raft host, metadata replica, metadata client
// and controller, replicas, router, HTTP handlers, listeners. Node.Close
// gives the reasons for the reverse order. Only the listeners' addresses are bound
// first, so that a start with a port in use changes nothing.
package node
