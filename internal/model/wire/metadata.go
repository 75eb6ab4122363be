package wire

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/prometheus/common/model"
)

// Metadata is the metadata of one metric family.
//
// A set keeps the newest metadata for each name. Since targets may describe a family
// differently, each variant is stored a second time under a name of its own: see Entry.
type Metadata struct {
	Family, Type, Unit, Help string
}

// MetricType returns the type as a Prometheus constant.
func (m Metadata) MetricType() model.MetricType { return model.MetricType(m.Type) }

// rowBytes is the memory of a row in a set besides its texts, with its entry of a map.
const rowBytes = 144

// MemoryBytes returns the memory that the row takes in an open set.
func (m Metadata) MemoryBytes() int64 {
	return rowBytes + int64(len(m.Family)+len(m.Type)+len(m.Unit)+len(m.Help))
}

// entryMark separates a family from the hash that distinguishes its entries.
const entryMark = "\x00"

// Entry returns the metadata under a name of its own. A family has at most 4096 such
// names, so a help text that changes constantly takes bounded space.
func (m Metadata) Entry() Metadata {
	suffix := m.entrySuffix()
	m.Family += entryMark + string(suffix[:])
	return m
}

func (m Metadata) entrySuffix() [3]byte {
	text := make([]byte, 0, 512) // on the stack, for all but long texts
	text = append(append(text, m.Type...), entryMark...)
	text = append(append(text, m.Unit...), entryMark...)
	hash := sha256.Sum256(append(text, m.Help...))
	var digits [4]byte
	hex.Encode(digits[:], hash[:2])
	return [3]byte(digits[:])
}

// OfEntry reverses Entry. It reports false if m is not the result of Entry.
func (m Metadata) OfEntry() (Metadata, bool) {
	family, suffix, found := strings.CutLast(m.Family, entryMark)
	if !found {
		return m, false
	}
	if own := m.entrySuffix(); string(own[:]) != suffix {
		return m, false // a family that happens to have such a name
	}
	m.Family = family
	return m, true
}

// MayDescribe reports whether metadata stored under a name may belong to the family.
func MayDescribe(name, family string) bool {
	rest, found := strings.CutPrefix(name, family)
	return found && (rest == "" || strings.HasPrefix(rest, entryMark))
}
