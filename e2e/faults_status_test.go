//go:build faults

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	// statusEvery is longer than a node keeps its answer.
	statusEvery = 1100 * time.Millisecond
	// repeatAfter is the pause before the operator runs the same command again.
	repeatAfter = 5 * time.Second
	// usageCode is the exit code for a wrong command line.
	usageCode = 2
)

// statusProblem is what `ctl status -o json` says of one.
type statusProblem struct {
	ID, Level, What, Todo, Command string
	Nodes                          []string
	Links                          []struct{ From, To string }
}

func (p statusProblem) String() string { return fmt.Sprintf("(%s: %s)", p.ID, p.What) }

// inTodo returns the command that the problem's text has, if it matches a pattern.
func (p statusProblem) inTodo(pattern string) string {
	return regexp.MustCompile("quorate ctl " + pattern).FindString(p.Todo)
}

// command runs the binary on the host of a node, and keeps its output with the logs.
func (r *trial) command(s *server, args ...string) ran {
	binary, all := s.command(args...)
	ended := runTool(r.t, r.t.TempDir(), "timeout", append([]string{fmt.Sprint(patience.Seconds()), binary}, all...)...)
	r.record("commands.txt", fmt.Sprintf("%s %s$ quorate %s\n%s%s", clockTime(time.Now()), s.name(), strings.Join(args, " "), ended.stdout, ended.stderr))
	return ended
}

// run is command with a line in the schedule.
func (r *trial) run(s *server, args ...string) ran {
	ended := r.command(s, args...)
	r.note("%s on %s: exit code %d %s", strings.Join(args, " "), s.name(), ended.code, firstLine([]byte(ended.stderr)))
	return ended
}

func (e ran) err() error {
	if e.code != 0 {
		return fmt.Errorf("exit code %d: %s", e.code, e.stderr)
	}
	return nil
}

func (r *trial) ctl(s *server, args ...string) error {
	return r.run(s, append([]string{"ctl"}, args...)...).err()
}

// awaitCtl repeats a command until it succeeds.
func (r *trial) awaitCtl(s *server, args ...string) {
	r.await("ctl "+strings.Join(args, " "), every(2*time.Second, func() error { return r.ctl(s, args...) }))
}

// status returns the problems that a node reports. None means "all right".
func (r *trial) status(s *server) (list []statusProblem, err error) {
	ended := r.command(s, "ctl", "status", "-o", "json")
	if err := json.Unmarshal([]byte(ended.stdout), &list); err != nil {
		return nil, errors.Join(ended.err(), err)
	}
	return list, nil
}

// operator heals a cluster by the commands that its status prints. Of the fault, it knows only
// which machines are lost for ever, and whether the samples of a clone are wanted.
type operator struct {
	*trial
	at        *server              // the node that it asks
	ranAt     map[string]time.Time // by command
	said      string               // the last status
	checked   bool                 // the archive
	restored  bool                 // the metadata
	recovered bool                 // from the loss of nodes
}

func newOperator(r *trial) *operator {
	nodes := slices.DeleteFunc(shuffled(r.random, r.nodes), func(s *server) bool { return slices.Contains(r.harm.lost, s) })
	return &operator{trial: r, at: nodes[0], ranAt: map[string]time.Time{}}
}

// attendAndCheck is attend, but believes "all right" only after a check of the archive.
func (o *operator) attendAndCheck() error {
	if err := o.attend(); err != nil || o.checked {
		return err
	}
	ended := o.run(o.at, "ctl", "archive", "check")
	if ended.code == usageCode { // an earlier release; its backups claim as much
		ended = o.run(o.at, "ctl", "backups", "create", fmt.Sprint("check-", time.Now().UnixMilli()))
	}
	o.checked = ended.code == 0
	return errors.Join(errors.New("the status was all right before the check"), ended.err())
}

// attend reads the status, and takes one step. It returns nil if all is right.
func (o *operator) attend() error {
	var down []*server
	for _, s := range o.nodes {
		switch {
		case s.hasExited() && s == o.harm.mayEnd:
			o.harm.mayEnd = nil
			o.start(s)
		case s.hasExited() && slices.Contains(o.harm.lost, s) && !o.harm.replaced:
			down = append(down, s)
		default:
			o.expectRunning(s)
		}
	}
	list, err := o.status(o.at)
	if err != nil || len(list)+len(down) == 0 {
		return err
	}
	if said := fmt.Sprint(list); said != o.said {
		o.said = said
		o.note("%s says %s", o.at.name(), said)
	}
	switch i := slices.IndexFunc(list, func(p statusProblem) bool { return p.ID == "metadata" }); {
	case i >= 0: // the other problems say that this comes first
		o.restoreMetadata(list[i])
	case len(down) > 0 && (o.recovered || asksForNodes(list, len(down))):
		o.harm.replaced = true
		o.start(down...)
	case len(down) == 0 && onlyImpairments(list):
		o.restartCleanly(o.named(list[0].Nodes[0]))
	default: // the commands take turns
		slices.SortStableFunc(list, func(a, b statusProblem) int { return o.ranAt[a.Command].Compare(o.ranAt[b.Command]) })
		for _, p := range list {
			if o.follow(p) {
				break
			}
		}
	}
	return fmt.Errorf("%s says %v", o.at.name(), list)
}

func onlyImpairments(list []statusProblem) bool {
	return !slices.ContainsFunc(list, func(p statusProblem) bool { return !strings.HasPrefix(p.ID, "impaired/") })
}

// restartCleanly ends a node's time as an impaired one, as the status offers. After three kills,
// that time can last for ten minutes.
func (o *operator) restartCleanly(s *server) {
	action := "restart " + s.name()
	if _, done := o.ranAt[action]; done {
		return
	}
	o.ranAt[action] = time.Now()
	o.stop(s)
	o.start(s)
}

// asksForNodes tells whether the status misses so many nodes, and wants no recovery first.
func asksForNodes(list []statusProblem, nodes int) bool {
	for _, p := range list {
		switch {
		case strings.Contains(p.Command, "--lost="):
			return false
		case strings.HasPrefix(p.ID, "silent/"):
			nodes--
		case p.ID == "few":
			nodes = 0
		}
	}
	return nodes <= 0
}

// restoreMetadata follows the advice for a majority that is lost for ever, if it is.
func (o *operator) restoreMetadata(p statusProblem) {
	if o.restored || 2*len(o.harm.lost) < len(o.nodes) {
		return
	}
	command := p.Command
	if command == "" { // an earlier release
		command = strings.Replace(p.inTodo(`meta restore( --[\w.=]+)+`), "DIR", o.dataDir(o.at), 1)
	}
	if !strings.Contains(command, "meta restore") {
		return
	}
	s := o.machineOf(command)
	o.stop(s)
	o.restored = o.execute(command)
	o.expect(o.restored, "the status prints a command that fails: %s", command)
	o.start(s)
}

// machineOf returns the node on whose machine a command has to run.
func (o *operator) machineOf(command string) *server {
	for _, s := range o.nodes {
		if strings.Contains(command, o.dataDir(s)) {
			return s
		}
	}
	return o.at
}

// follow runs the commands of a problem if they apply, and tells whether it has.
func (o *operator) follow(p statusProblem) bool {
	command := p.Command
	if other := p.inTodo("archive give-up"); other != "" && o.harm.unwanted {
		command = other
	}
	if p.Level == "mending" || !strings.HasPrefix(command, "quorate ") || time.Since(o.ranAt[p.Command]) < repeatAfter {
		return false
	}
	_, lost, givesUp := strings.Cut(command, "--lost=")
	for name := range strings.SplitSeq(lost, ",") {
		if givesUp && !slices.ContainsFunc(o.harm.lost, func(s *server) bool { return s.name() == name }) {
			return false // it runs, and will answer again
		}
	}
	if o.execute(command) {
		o.recovered = o.recovered || givesUp
		if then := p.inTodo(`salvage discard [\w-]+`); then != "" {
			o.execute(then)
		}
	}
	o.ranAt[p.Command] = time.Now()
	return true
}

// execute runs a command, and again with each flag of consent that its output names. It tells
// whether the last run has succeeded.
func (o *operator) execute(command string) bool {
	s, args := o.machineOf(command), strings.Fields(command)[1:]
	if args[0] == "import" { // the status asks for "the --url of any node"
		args = append(args, "--url="+s.url(""))
	}
	for {
		ended := o.run(s, args...)
		if slices.Contains(args, "recover") && slices.Contains(args, "--yes") {
			o.acceptPlan(s, ended.stdout)
		}
		flags := slices.DeleteFunc([]string{"--yes", "--accept-loss"}, func(flag string) bool {
			return slices.Contains(args, flag) || !strings.Contains(ended.stdout+ended.stderr, flag)
		})
		if len(flags) == 0 || ended.code == 0 && slices.Contains(args, "--yes") {
			return ended.code == 0
		}
		o.expect(flags[0] != "--accept-loss" || o.harm.spoiled || len(o.harm.lost) > 0,
			"nothing was destroyed, but %s asks to accept a loss: %s%s", command, ended.stdout, ended.stderr)
		args = append(args, flags[0])
	}
}
