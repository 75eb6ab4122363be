// Package router sends rows to the ReplicaSets they belong to and collects
// series from the ReplicaSets that hold them: series → set → leader, split,
// retry, merge. DESIGN.md explains the choices.
//
// Invariants:
//   - Routing is a pure function of the tenant's placement history, the
//     sample's timestamp and the series' shard hash (PROTOCOL 11). The router
//     keeps only caches. Every batch carries the bounds version under which it
//     was routed, and the set's own log decides whether to accept it
//     (PROTOCOL 5).
//   - A write succeeds only if every one of its batches was applied. An unknown
//     outcome is never reported as success or as the client's fault. It is
//     Unavailable, and a retry is safe because Apply is idempotent.
//   - A ref is used only after the entry that defines it was applied
//     (PROTOCOL 20). If a set refuses a ref, the router sends the labels again.
//   - There is one retry loop, in retry.go.
//   - Only a set's leader accepts writes: the replica on this node, or another
//     node's after one forward. A node that receives a forwarded write and does
//     not lead refuses it and names the leader. Nothing is forwarded twice.
//   - A query pins one view of each set it needs, and reads nothing else. The
//     set's leader confirms the view during the query, unless the query asks for
//     stale reads. If the map has a set as sealed, the query reads the set's file
//     on any node that has it, without a leader. It applies the deletions of
//     that map.
//   - A response is complete or an error, even if a node fails while it is being
//     sent. The location of a sample never changes the response, not by one bit.
//   - A view that another node has pinned here ends with the stream that pinned
//     it.
//   - If a sealed shard's base and its overlay both have a sample, the base's
//     sample counts (PROTOCOL 15). Responses never include samples that
//     retention hides.
//   - A deletion returns when every set that may have the samples has the
//     deletion, in its log or in the metadata (PROTOCOL 19).
//   - Registering series in the next bucket never makes a request wait.
package router
