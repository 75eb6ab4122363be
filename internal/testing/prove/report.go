package main

import (
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
)

// report prints the table of all suites, and returns the exit code that it stands for.
func (r *proof) report() (int, error) {
	attempts, err := r.state.load()
	if err != nil {
		return exitError, err
	}
	var rows, notes []string
	var took, left time.Duration
	names := map[outcome][]string{}
	onOtherCommits := false
	for _, s := range r.suites {
		v := verdictOf(attempts[s.name], r.proven.inputsOf(s))
		names[v.outcome] = append(names[v.outcome], s.name)
		rows, notes = append(rows, row(s, v)), append(notes, r.notes(s, v)...)
		if v.outcome != passed {
			left += s.expected()
			continue
		}
		took += v.basis.Took
		onOtherCommits = onOtherCommits || v.basis.Commit != r.proven.commit
	}
	if onOtherCommits {
		notes = append(notes, "A pass on another commit counts, because that commit differs at most in pages, charts and test files that the suite does not depend on.")
	}

	table := tabwriter.NewWriter(r.out, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintf(table, "\nsuite\tresult\ttime\tcommit\tseed\tcommand\n%s\n", strings.Join(rows, "\n"))
	if err := table.Flush(); err != nil {
		return exitError, err
	}
	r.printf("\n")
	for _, note := range notes {
		r.printf("%s\n", note)
	}
	if len(names[passed]) == len(r.suites) {
		r.printf("Commit %s is proven: all %d suites have passed, in %s.\n", r.proven.commit, len(r.suites), clock(took))
		return exitProven, nil
	}
	for _, o := range []outcome{failed, notRun} {
		if len(names[o]) > 0 {
			r.printf("%s: %s\n", o, strings.Join(names[o], ","))
		}
	}
	r.printf("Commit %s is NOT proven: %d of %d suites have passed. The others take about %s.\n",
		r.proven.commit, len(names[passed]), len(r.suites), clock(left))
	if len(names[failed]) > 0 {
		return exitFailed, nil
	}
	return exitUnproven, nil
}

// row returns the cells of a suite, with tabs between them. A suite that has not run shows its expected time.
func row(s suite, v verdict) string {
	took, commit, seed := "~"+clock(s.expected()), "-", v.seed
	if v.outcome != notRun {
		took, commit, seed = clock(v.basis.Took), v.basis.Commit, v.basis.Seed
	}
	seedText := "-"
	if seed != 0 {
		seedText = strconv.FormatUint(seed, 10)
	}
	return strings.Join([]string{s.name, string(v.outcome), took, commit, seedText, s.commandWith(seed)}, "\t")
}

// notes returns what a row cannot say: why a suite has not passed, and that it has failed before.
func (r *proof) notes(s suite, v verdict) []string {
	var notes []string
	for _, a := range v.unsteady {
		notes = append(notes, fmt.Sprintf("%s: it FAILED BEFORE it passed, with the same files and seed; see %s", s.name, r.state.logOf(a)))
	}
	switch {
	case v.outcome == passed || v.basis == nil:
	case v.basis.Inputs != r.proven.inputsOf(s):
		notes = append(notes, fmt.Sprintf("%s: %s on commit %s, whose files differ", s.name, v.basis.Outcome, v.basis.Commit))
	default:
		notes = append(notes, fmt.Sprintf("%s: %s; see %s", s.name, v.basis.Reason, r.state.logOf(*v.basis)))
	}
	if reason, found := r.skipped[s.name]; found {
		notes = append(notes, s.name+": "+reason)
	}
	return notes
}

// clock writes a duration as 1:05:09.
func clock(d time.Duration) string {
	seconds := int(d.Round(time.Second) / time.Second)
	return fmt.Sprintf("%d:%02d:%02d", seconds/3600, seconds/60%60, seconds%60)
}
