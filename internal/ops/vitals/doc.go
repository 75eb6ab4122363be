// Package vitals remembers how a node has done in the last two days: how much was written and
// read, how long that took, and what failed. It needs no Prometheus that watches the server.
package vitals
