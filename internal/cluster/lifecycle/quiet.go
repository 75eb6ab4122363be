package lifecycle

// Progress returns, for each set that this node leads, the log index of the last entry
// that stored a sample. A set whose index does not change is quiet. Quiet overlays and
// buckets of old time are sealed (PROTOCOL 15).
func (m *Manager) Progress() map[setID]uint64 {
	m.table.mu.Lock()
	defer m.table.mu.Unlock()
	progress := make(map[setID]uint64)
	for set, r := range m.table.replicas {
		if r.group == nil {
			continue
		}
		if _, leads := r.group.Leadership(); leads && r.isReplayedLocked() {
			progress[set] = r.shard.LastWriteIndex()
		}
	}
	return progress
}

// isReplayedLocked reports whether an open replica has replayed its own log.
func (r *replica) isReplayedLocked() bool {
	select {
	case <-r.group.Replayed():
		return true
	default:
		return false
	}
}
