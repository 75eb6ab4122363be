package raftset

import (
	"context"
	"time"
)

// patience is one timeout for several waits in a row. It begins with the first of them.
type patience struct {
	span  time.Duration
	timer *time.Timer
	over  bool
}

// await receives from a channel, unless the patience or ctx ends first. Once the patience is over,
// it still takes what is there: a busy process may see both at once.
func await[T any](ctx context.Context, p *patience, from <-chan T) (value T, ok bool) {
	if p.timer == nil {
		p.timer = time.NewTimer(p.span)
	}
	if !p.over {
		select {
		case value = <-from:
			return value, true
		case <-p.timer.C:
		case <-ctx.Done():
		}
		p.over = true
	}
	select {
	case value = <-from:
		return value, true
	default:
		return value, false
	}
}

func (p *patience) stop() {
	if p.timer != nil {
		p.timer.Stop()
	}
}
