// Package space measures the file system of a data directory, and rates its free space by the
// node's limits. Its users stop writing level by level, so that no log meets a full disk.
package space
