package manifest

import (
	"crypto/sha256"
	"fmt"
)

// FileSuffix ends the name of a delta block.
const FileSuffix = ".qdelta"

// NameHashBytes is how many bytes of a block's hash its name contains. Two
// replicas may write different bytes for the same interval, and a replica receives
// files of others. With the interval alone, different files would have the same name.
const NameHashBytes = 8

// FileName names the delta block of the log interval (lo, hi] with a hash: lo "-"
// hi "-" the hash's first 8 bytes ".qdelta". The indexes are written as 20 decimal
// digits, the bytes as 16 hexadecimal ones.
func FileName(lo, hi uint64, hash [sha256.Size]byte) string {
	return fmt.Sprintf("%020d-%020d-%x%s", lo, hi, hash[:NameHashBytes], FileSuffix)
}

// IsFileName reports whether FileName could return the name.
func IsFileName(name string) bool {
	_, ok := FileNamed(name)
	return ok
}

// FileNamed returns the part of a delta block's entry that its name has.
func FileNamed(name string) (e File, ok bool) {
	var hash []byte
	if _, err := fmt.Sscanf(name, "%d-%d-%x", &e.Lo, &e.Hi, &hash); err != nil {
		return e, false
	}
	copy(e.SHA256[:], hash)
	return e, e.Name() == name
}
