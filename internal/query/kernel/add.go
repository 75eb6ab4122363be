package kernel

// add adds the row of a series. first is the position in p of its first value.
func (p *Partial) add(a Aggregation, first int, row []float64) {
	if a == None {
		copy(p.Values[first:], row)
		return
	}
	counts := p.Counts[first:][:len(row)]
	if a.counts() {
		for i, v := range row {
			if !IsMissing(v) {
				counts[i]++
			}
		}
		return
	}
	values := p.Values[first:][:len(row)]
	if a.sums() {
		addRow(values, p.Carries[first:], counts, row)
		return
	}
	for i, v := range row {
		if IsMissing(v) {
			continue
		}
		if counts[i]++; counts[i] == 1 || a.replaces(values[i], v) {
			values[i] = v
		}
	}
}

// addRow adds a row to sums.
func addRow(sums, carries []float64, counts []uint32, row []float64) {
	sums, carries, counts = sums[:len(row)], carries[:len(row)], counts[:len(row)]
	for i, v := range row {
		switch total, lost := twoSum(sums[i], v); {
		case lost == lost && counts[i] > 0:
			sums[i], carries[i] = total, carries[i]+lost
		case IsMissing(v):
			continue
		case counts[i] == 0:
			sums[i] = v
		default:
			sums[i], carries[i] = addTo(sums[i], carries[i], v)
		}
		counts[i]++
	}
}

// twoSum returns a sum and its exact rounding error. Unlike addTo it has no branch. The error
// is NaN if a number is not finite, or too close to that.
func twoSum(a, b float64) (sum, lost float64) {
	sum = a + b
	ofB := sum - a
	return sum, (a - (sum - ofB)) + (b - ofB)
}
