// Package replicas gives requests access to the replicas on this node. Package lifecycle opens
// them and adds them to the Registry. DESIGN.md explains the choices.
//
// Invariants:
//   - A leader confirms its bounds before the first write of a term (PROTOCOL 6).
//   - A set takes no batch that would exceed a fixed limit (PROTOCOL 38).
//   - A view stays valid after its replica is closed or replaced.
package replicas
