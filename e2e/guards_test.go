package e2e

// guard is a check in the server that keeps data right under some fault.
type guard struct {
	name   string
	faults string // selects the faults under which no other guard does its work
	off    []edit
}

// guards lists what `make mutants` switches off, one at a time. Checks that do the same work
// in two places are one guard.
func guards() []guard {
	return []guard{
		{"a copy looks for the original", "original paused", []edit{
			{"internal/cluster/lineage/keeper.go", `if last == "" || last == k.cfg.Address {`, `if last == "" || true {`},
			{"internal/cluster/lineage/verdict.go", "if !alone && seen != nil {", "if false {"},
		}},
		{"an overtaken copy ends", "1 of 3.*original down", []edit{
			{"internal/cluster/lineage/verdict.go", "case standing != current && beside &&", "case false && beside &&"},
		}},
		{"the replicas of an older disk are held", "only other holder", []edit{
			{"raftset/gate.go", "if hold && !t.held {", "if false && hold && !t.held {"},
			{"raftset/gate.go", "a.seen.after(now) &&", "false && a.seen.after(now) &&"},
		}},
		{"a contradicted replica is set aside", "newest node comes late", []edit{
			{"raftset/gate.go", "contradicted := !t.isOpen() && r.contradicted()", "contradicted := false"},
			{"raftset/contradiction.go", "if theirs.index == 0 || theirs.index > g.committed() {", "if true {"},
		}},
		{"a wrong ref is refused", "the third is paused", []edit{
			{"tsdbshard/apply.go", "if b.Checked && check != b.Check {", "if b.Checked && check != b.Check && false {"},
		}},
	}
}
