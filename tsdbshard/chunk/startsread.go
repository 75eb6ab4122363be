package chunk

// OneStart returns the start timestamp of all samples of a Floats chunk, if its bytes show that they
// have the same.
func (c *Chunk) OneStart() (start int64, ok bool) {
	if len(c.Starts) == 0 {
		return 0, true
	}
	u, end := shortUvarint(c.Starts, 1)
	return unzigzag(u), c.Starts[0] == byte(constant) && end == len(c.Starts)
}

// AppendStarts appends the start timestamp of each sample of a Floats chunk, given the chunk's
// decoded times. The error wraps ErrDamaged.
func (c *Chunk) AppendStarts(dst, times []int64) ([]int64, error) {
	if len(c.Starts) == 0 {
		return append(dst, make([]int64, len(times))...), nil
	}
	return readTimes(dst, c.Starts, len(times), "column of start timestamps")
}
