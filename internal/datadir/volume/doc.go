// Package volume recognizes the entries that a file system or its tools put into a
// directory, such as lost+found and .snapshot. A directory with only such entries counts
// as empty. They are never read or deleted: most belong to root, and a snapshot contains
// an older copy of the whole directory.
package volume
