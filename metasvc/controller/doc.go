// Package controller brings the cluster map into the state that the policies
// require. The leader of the metadata group runs its small loops. Each loop is a
// pure function from the state, the clock and the heartbeats to commands. It is
// repeated until it returns no more commands.
//
// Users are not meant to import this package: it is a part of the server.
//
// Invariants:
//   - A leader whose clock is far from the nodes' median decides nothing (PROTOCOL 17).
//   - A deposed leader may still propose commands. Apply checks every command.
package controller
