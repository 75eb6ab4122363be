package limits

// Refund gives back samples that were taken from a tenant's rate, and then dropped on purpose.
func (r *Rates) Refund(tenant string, l *Limits, samples int) {
	if l.IngestionRate == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	b, seconds := &r.bucketsLocked(tenant).samples, float64(samples)/l.IngestionRate
	b.tokens, b.offered = min(b.tokens+seconds, b.burst), max(b.offered-seconds, 0)
}
