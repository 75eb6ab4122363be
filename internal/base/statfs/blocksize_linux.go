package statfs

import (
	"cmp"
	"syscall"
)

// BlockSize returns the bytes of the unit in which st counts blocks. As for df, that is f_frsize unless it is 0.
// f_bsize is only the best size of a transfer: virtiofs reports 1 MiB there, and counts blocks of 4 KiB.
func BlockSize(st *syscall.Statfs_t) uint64 { return uint64(cmp.Or(st.Frsize, st.Bsize)) }
