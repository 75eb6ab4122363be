package salvage

import (
	"fmt"
	"slices"
)

// lossesListed is the number of different losses that are listed. Further ones are counted.
const lossesListed = 100

// Losses collects what cannot be read. The zero value is ready for use.
type Losses struct {
	listed []loss
	// count is the number of all losses, unlisted that of those beyond the list.
	count, unlisted int
}

// loss is a cause, and how often it was met. A page is met once for each series that needs it.
type loss struct {
	cause string
	times int
}

func (l *Losses) add(err error) {
	l.count++
	if known := l.find(err.Error()); known != nil {
		known.times++
	} else {
		l.unlisted++
	}
}

// Join adds the losses of another reading. A loss that both have met is listed once.
func (l *Losses) Join(other *Losses) {
	l.count += other.count
	l.unlisted += other.unlisted
	for _, loss := range other.listed {
		if known := l.find(loss.cause); known != nil {
			known.times = max(known.times, loss.times)
		} else {
			l.unlisted += loss.times
		}
	}
}

// find returns the entry of a cause, which it adds if necessary, or nil if the list is full.
func (l *Losses) find(cause string) *loss {
	at := slices.IndexFunc(l.listed, func(known loss) bool { return known.cause == cause })
	if at >= 0 {
		return &l.listed[at]
	}
	if len(l.listed) == lossesListed {
		return nil
	}
	l.listed = append(l.listed, loss{cause: cause})
	return &l.listed[len(l.listed)-1]
}

// Count returns a number that rises with each loss.
func (l *Losses) Count() int { return l.count }

// Lines describes the losses for an operator.
func (l *Losses) Lines() (lines []string) {
	for _, loss := range l.listed {
		if loss.times > 1 {
			loss.cause = fmt.Sprintf("samples of %d series: %s", loss.times, loss.cause)
		}
		lines = append(lines, loss.cause)
	}
	if l.unlisted > 0 {
		lines = append(lines, fmt.Sprintf("%d more series or files", l.unlisted))
	}
	return lines
}
