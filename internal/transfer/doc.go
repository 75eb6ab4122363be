// Package transfer groups the ways in which whole tenants come and go: Prometheus' blocks (interchange, tsdbblock,
// blockmerge), the order of a file's samples (daysort), the samples of forks (takeback), and streams and
// forwarders (follow, forward).
package transfer
