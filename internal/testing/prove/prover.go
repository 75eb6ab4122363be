package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
)

// prover runs suites one after the other, because several of them need an idle machine.
type prover struct {
	suites   []suite
	checkout func() (checkout, error)
	machine  machine
	now      func() time.Time
	// drawSeed never returns 0.
	drawSeed func() uint64
	out      io.Writer
}

// proof is one call of the command.
type proof struct {
	*prover
	state state
	// proven is the commit at the start.
	proven checkout
	// skipped says by suite why this call has not started it.
	skipped map[string]string
}

var errChanged = errors.New("the files have changed during the run")

// prove runs what the options ask for, prints the table, and returns the exit code.
func (p *prover) prove(ctx context.Context, o options) (int, error) {
	selected, err := selectSuites(p.suites, o.only)
	if err != nil {
		return exitError, err
	}
	r := &proof{prover: p, state: state(o.state), skipped: map[string]string{}}
	if r.proven, err = p.checkout(); err != nil {
		return exitError, err
	}
	var runErr error
	if !o.tableOnly {
		lock, err := r.state.lock()
		if err != nil {
			return exitError, err
		}
		runErr = errors.Join(r.runAll(ctx, selected, o.budget), lock.Close())
	}
	code, err := r.report()
	return code, errors.Join(runErr, err)
}

// runAll attempts each suite that has not passed. A budget of 0 has no limit.
func (r *proof) runAll(ctx context.Context, suites []suite, budget time.Duration) error {
	attempts, err := r.state.load()
	if err != nil {
		return err
	}
	end := r.now().Add(budget)
	for _, s := range suites {
		v := verdictOf(attempts[s.name], r.proven.inputsOf(s))
		if v.outcome == passed || ctx.Err() != nil {
			continue
		}
		if budget > 0 && r.now().Add(s.expected()).After(end) {
			r.skipped[s.name] = "it does not fit into the budget"
			continue
		}
		if err := r.runSuite(ctx, s, v.seed); err != nil {
			return err
		}
	}
	return nil
}

// runSuite makes one attempt and records it. A seed of 0 asks for a fresh one.
func (r *proof) runSuite(ctx context.Context, s suite, seed uint64) (err error) {
	if err := r.checkUnchanged(s); err != nil {
		return err
	}
	if seed == 0 && s.takesSeed() {
		seed = r.drawSeed()
	}
	a := attempt{
		Suite: s.name, Commit: r.proven.commit, Inputs: r.proven.inputsOf(s), Seed: seed, Began: r.now(),
		Outcome: notRun, Reason: "it has not ended",
	}
	log, err := os.Create(r.state.logOf(a))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	r.printf("%s %s, about %s: %s\n         log: %s\n", a.Began.Format(time.TimeOnly), s.name, clock(s.expected()), s.commandWith(seed), log.Name())

	if missing := r.machine.prepare(ctx, s, log); len(missing) > 0 {
		r.skipped[s.name] = "it needs " + strings.Join(missing, ", ")
		r.printf("         %s: %s\n", notRun, r.skipped[s.name])
		return nil
	}
	if err := r.state.save(a); err != nil { // the seed is kept even if this process is killed
		return err
	}
	exit := r.machine.run(ctx, s.commandWith(seed), log)
	a.Took = r.now().Sub(a.Began)
	switch {
	case ctx.Err() != nil:
		a.Reason = "it was interrupted"
	case exit != nil:
		a.Outcome, a.Reason = failed, exit.Error()
		a.FoundByFuzzer = mayHaveFinding(log.Name())
	case r.checkUnchanged(s) != nil:
		a.Reason = errChanged.Error()
	default:
		if a.Outcome, a.Reason, err = outcomeOfLog(log.Name()); err != nil {
			return err
		}
	}
	r.printf("         %s after %s\n", a.Outcome, clock(a.Took))
	return r.state.save(a)
}

// checkUnchanged returns an error if a suite would not see the files of the commit that is being proven.
func (r *proof) checkUnchanged(s suite) error {
	current, err := r.checkout()
	if err != nil {
		return err
	}
	if current.inputsOf(s) != r.proven.inputsOf(s) {
		return fmt.Errorf("%w, from commit %s to %s", errChanged, r.proven.commit, current.commit)
	}
	return nil
}

// printf ignores errors, since a terminal that is gone is no reason to lose hours of work.
func (p *prover) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(p.out, format, args...)
}
