package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// The exit codes.
const (
	exitProven   = 0
	exitFailed   = 1
	exitError    = 2
	exitUnproven = 3
)

const usage = `usage: prove [OPTION...]

Runs the suites that have not yet passed on the current commit, and prints a table of all suites.
Run it in the root of a clone without changes. CONTRIBUTING.md has more.

It exits with 0 if every suite has passed, 1 if one has failed, 2 after an error of its own,
and 3 if none has failed but some have not run.

`

// maxSeed is the same bound as in .ci/run. Tests add their own numbers to a seed.
const maxSeed = 1 << 30

// options are what the command line asks for.
type options struct {
	state, only string
	budget      time.Duration
	tableOnly   bool
}

func main() {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup must keep working
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	p := &prover{
		suites:   allSuites(),
		checkout: func() (checkout, error) { return readCheckout(runGit) },
		machine:  thisMachine(),
		now:      time.Now,
		drawSeed: func() uint64 { return 1 + rand.Uint64N(maxSeed) },
		out:      os.Stdout,
	}
	code := p.command(ctx, os.Args[1:], os.Stderr)
	stop()
	os.Exit(code)
}

// command is the whole program. It returns the exit code.
func (p *prover) command(ctx context.Context, args []string, stderr io.Writer) int {
	o, err := parseOptions(args, stderr)
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	if err != nil {
		return exitError // parseOptions has printed it
	}
	code, err := p.prove(ctx, o)
	if err != nil {
		_, _ = fmt.Fprintln(stderr, "prove:", err)
		return exitError
	}
	return code
}

func parseOptions(args []string, stderr io.Writer) (options, error) {
	var o options
	flags := flag.NewFlagSet("prove", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.Usage = func() {
		_, _ = io.WriteString(stderr, usage)
		flags.PrintDefaults()
	}
	flags.StringVar(&o.only, "only", "*", "run only these `suites`: names or patterns, such as faults,race-*")
	flags.DurationVar(&o.budget, "budget", 0, "start no suite that is expected to end after this `time`, such as 90m")
	flags.StringVar(&o.state, "state", ".proof", "the `directory` of results and logs")
	flags.BoolVar(&o.tableOnly, "table", false, "run nothing, and print the table")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	var err error
	switch {
	case flags.NArg() > 0:
		err = fmt.Errorf("unexpected argument %q; select suites with --only", flags.Arg(0))
	case o.budget < 0:
		err = fmt.Errorf("the budget %v is negative", o.budget)
	default:
		return o, nil
	}
	_, _ = fmt.Fprintln(stderr, "prove:", err)
	return o, err
}
