// Package datadir groups what reads a data directory without a running cluster: its owner
// (identity), what the file system has put there (volume), and the samples of replicas that no
// cluster serves (salvage).
package datadir
