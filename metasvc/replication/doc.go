// Package replication keeps a node's copy of the cluster state up to date.
// StateMachine applies the metadata log, or follows the Watch of a node that does.
// Leader commits commands.
//
// Users are not meant to import this package: it is a part of the server.
package replication
