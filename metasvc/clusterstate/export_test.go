package clusterstate

// What the tests of this package see besides what others do.
const (
	DumpMagic        = dumpMagic
	MapFileMagic     = mapFileMagic
	MaxDeletionBytes = maxDeletionBytes
)

var (
	Castagnoli    = castagnoli
	CheckDeletion = checkDeletion
	EncodeBounds  = encodeBounds
	EncodeMembers = encodeMembers
	FoldedIDs     = foldedIDs
)

// Tables are the tables that a map shares with others of the same buckets.
func (m *Map) Tables() any { return m.tables }

// DeletionTable has the deletions by set.
func (m *Map) DeletionTable() any { return m.tables.deletions.bySet }
