// Package datadir groups what works on a data directory without a running cluster: its owner
// (identity), what the file system has put there (volume), its free space (space), the files that
// wait for deletion (trash), and the samples of replicas that no cluster serves (salvage).
package datadir
