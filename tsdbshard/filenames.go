package tsdbshard

import (
	"crypto/sha256"
	"fmt"

	"github.com/quorate/quorate/internal/wire"
)

const deltaSuffix = ".qdelta"

// deltaNameHashBytes is how many bytes of a block's hash its name contains. Two
// replicas may write different bytes for the same interval, and a replica receives
// files of others. With the interval alone, different files would have the same name.
const deltaNameHashBytes = 8

// deltaFileName names the delta block of the log interval (lo, hi] with a hash: lo "-"
// hi "-" the hash's first 8 bytes ".qdelta". The indexes are written as 20 decimal
// digits, the bytes as 16 hexadecimal ones.
func deltaFileName(lo, hi uint64, hash [sha256.Size]byte) string {
	return fmt.Sprintf("%020d-%020d-%x%s", lo, hi, hash[:deltaNameHashBytes], deltaSuffix)
}

// isDeltaFileName reports whether deltaFileName could return the name.
func isDeltaFileName(name string) bool {
	_, ok := entryNamed(name)
	return ok
}

// entryNamed returns the part of a delta block's entry that its name has.
func entryNamed(name string) (e fileEntry, ok bool) {
	var hash []byte
	if _, err := fmt.Sscanf(name, "%d-%d-%x", &e.lo, &e.hi, &hash); err != nil {
		return e, false
	}
	copy(e.sha256[:], hash)
	return e, e.name() == name
}

// SealedFileName names a canonical block by its hash: "sealed-" 64 hexadecimal
// digits ".qblock".
func SealedFileName(f wire.SealedFile) string { return fmt.Sprintf("sealed-%x.qblock", f.Hash) }

// unsealedFileName is the name of a canonical block until it was read back.
const unsealedFileName = "unsealed.qblock"

// unnamedFileName is the name of a delta block until its hash is known.
const unnamedFileName = "unnamed.qblock"

// mergingFileName is the same for the block of a long merge. Open removes it by its suffix.
const mergingFileName = "merging.tmp"

// isPassingFileName reports whether a name is temporary: no record ever refers to it.
func isPassingFileName(name string) bool { return name == unsealedFileName || name == unnamedFileName }
