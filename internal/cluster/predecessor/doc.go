// Package predecessor keeps a node without cluster.join from running a second cluster after the loss of its
// disk (PROTOCOL 32). Its empty directory looks like that of a new single node, so only other nodes can
// tell: they go on calling its predecessor, the node that had its name and address.
//
// # Invariants
//
//  1. A node that may have a predecessor serves nothing before it has listened for such a call.
//  2. On loopback, only nodes of the same machine can call. Each leaves a mark for the nodes that it has met
//     there. So a node without a mark has no predecessor, and does not wait.
//  3. A node without a cluster joins the caller's. One that is alone in another cluster ends, and its files stay.
package predecessor
