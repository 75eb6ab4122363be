package kernel

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"
)

// grouper selects the labels that identify the group of a series, from all of its labels.
type grouper struct {
	names  []string // sorted
	except bool     // all labels but these identify the group
	key    []byte   // scratch space
}

func newGrouper(names []string, except bool) grouper {
	return grouper{names: slices.Compact(slices.Sorted(slices.Values(names))), except: except}
}

// keyOf returns bytes that are equal for the series of a group. They are valid until the next call.
func (g *grouper) keyOf(ls labels.Labels) []byte {
	if g.except {
		g.key = ls.BytesWithoutLabels(g.key, g.names...)
	} else {
		g.key = ls.BytesWithLabels(g.key, g.names...)
	}
	return g.key
}

// labelsOf returns the labels of a series' group.
func (g *grouper) labelsOf(ls labels.Labels) labels.Labels {
	if g.except {
		return labels.NewBuilder(ls).Del(g.names...).Labels()
	}
	return labels.NewBuilder(ls).Keep(g.names...).Labels()
}

// labelGroups numbers groups in the order of their appearance.
type labelGroups struct {
	grouper
	numbers map[string]int
}

// numberOf returns the number of a series' group.
func (g *labelGroups) numberOf(ls labels.Labels) int { return g.number(g.keyOf(ls)) }

func (g *labelGroups) number(key []byte) int {
	n, known := g.numbers[string(key)]
	if !known {
		if g.numbers == nil {
			g.numbers = make(map[string]int)
		}
		n = len(g.numbers)
		g.numbers[string(key)] = n
	}
	return n
}
