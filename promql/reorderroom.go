package promql

import (
	"sync"

	"github.com/quorate/quorate"
)

var errSortsCrowded = quorate.Errorf(quorate.Unavailable, "other reads of several tenants take the memory for sorting series that have a stored label %s", TenantLabel)

// reorderRoom is the memory of the series that wait in the reordered sets of one querier. All rooms
// together may have as much as one query. They count apart from the queries' shares: a query would
// otherwise compete with its own room, and a slow export would keep all large queries waiting.
type reorderRoom struct {
	of *memory

	mu    sync.Mutex
	taken int64
	held  int64 // reserved
}

// take reserves memory, or fails at once. It does not wait, because two rooms could wait for each other.
func (r *reorderRoom) take(bytes int64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.resize(r.taken + bytes)
}

// give releases memory that take has reserved.
func (r *reorderRoom) give(bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = r.resize(max(r.taken-bytes, 0)) // only growth fails
}

// release releases everything.
func (r *reorderRoom) release() {
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = r.resize(0) // only growth fails
}

// resize sets the memory in use. It reserves multiples of unreserved, so most series need no lock of all queries.
func (r *reorderRoom) resize(taken int64) error {
	if held := taken - taken%unreserved; held != r.held {
		if err := r.of.resizeRoom(r.held, held); err != nil {
			return err
		}
		r.held = held
	}
	r.taken = taken
	return nil
}

// resizeRoom changes the reservation of a reorderRoom.
func (m *memory) resizeRoom(from, to int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	most, all := m.mostForOne(), m.sorting-from+to
	switch {
	case to < from || all <= most:
		m.sorting = all
		return nil
	case to <= most:
		return errSortsCrowded
	default:
		return quorate.Errorf(quorate.TooLarge,
			"a read of several tenants sorts the series of a metric that have a stored label %s, and these need more than the %d MiB of memory that a query may use: read one tenant at a time, or select fewer series",
			TenantLabel, most>>20)
	}
}
