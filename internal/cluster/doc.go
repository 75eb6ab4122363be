// Package cluster groups what makes one store of several nodes: the port between them (peer, links), the way to
// the metadata (metalink, metanode), the way to a set (router, retry, replicas), the replicas of a node from creation
// to drop (lifecycle), the series that they admit (serieslimit), the erasure of deleted samples (eraser), what the
// nodes' files ask for (declared), copies of nodes (lineage), nodes that have lost their disk (predecessor), and slow or crashing nodes (fitness).
package cluster
