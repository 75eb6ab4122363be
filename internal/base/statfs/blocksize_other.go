//go:build !linux

package statfs

import "syscall"

// BlockSize returns the bytes of the unit in which st counts blocks. macOS and FreeBSD call it f_bsize.
func BlockSize(st *syscall.Statfs_t) uint64 { return uint64(st.Bsize) }
