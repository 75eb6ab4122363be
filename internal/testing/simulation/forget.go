package simulation

import (
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// rememberEvery is the largest age of the files that a killed node finds when it
// restarts. Only the forgetting mutant uses it.
const rememberEvery = 3 * time.Second

// remember copies the files of all nodes from time to time. The copies show what is on
// a disk that reports an fsync as done, but does it seconds later.
func (s *simulation) remember(over <-chan struct{}) {
	tick := time.NewTicker(rememberEvery)
	defer tick.Stop()
	for copies := 0; ; copies++ {
		select {
		case <-tick.C:
		case <-over:
			return
		}
		s.quiet <- struct{}{}
		s.cfg.Settle()
		for _, n := range s.members() {
			if p := n.process(); p != nil {
				p.old = filepath.Join(s.cfg.Dir, fmt.Sprintf("%s-old-%d", n, copies))
				s.must(os.CopyFS(p.old, os.DirFS(p.dir)))
			}
		}
		<-s.quiet
	}
}
