package durable

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// hasName reports whether a file may still have a name. One that has lost its last gets no new one.
func hasName(f *os.File) bool {
	var stat unix.Stat_t
	return unix.Fstat(int(f.Fd()), &stat) != nil || stat.Nlink > 0
}

// holderOf asks for a write lease, which Linux grants only if nobody else has the file open or mapped.
func holderOf(f *os.File) holder {
	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_WRLCK)
	if errors.Is(err, unix.EAGAIN) {
		return heldByReader
	}
	if err == nil {
		_, err = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK)
	}
	if err != nil {
		return heldOtherwise
	}
	return heldByNobody
}
