// Package cluster groups what makes one store of several nodes: the port between them (peer),
// the way to the metadata (metalink), one process for each node (lineage), the routing of
// writes and reads to their sets (writer, reader and deleter, over router, replicas, layer,
// remoteread and retry), the replicas of a node from creation to drop
// (lifecycle), its replica of the metadata (metanode), what the nodes' files ask of the
// cluster (declared), whether a set has enough good replicas (health), where replicas
// should be (placement), what they take on a node (footprint), how their files are
// copied (copies), and the copies of each node's use of metrics (usesync).
// Package eraser removes deleted samples from all disks.
// Package fitness finds the nodes that are slow or keep crashing.
package cluster
