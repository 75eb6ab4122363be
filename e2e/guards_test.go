package e2e

// guard is a check in the server that keeps data right under some fault.
type guard struct {
	name   string
	faults string // selects the faults under which no other guard does its work
	off    []edit
}

// guards lists what `make mutants` switches off, one at a time.
func guards() []guard {
	return []guard{
		{"check value of refs", "the third is paused", []edit{
			{"tsdbshard/apply.go", "if b.Checked && check != b.Check {", "if b.Checked && check != b.Check && false {"},
		}},
	}
}
