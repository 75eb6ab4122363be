package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"slices"
	"strings"

	"golang.org/x/term"

	"github.com/quorate/quorate/internal/config"
)

// confirmation makes a destructive command ask first.
type confirmation struct {
	Yes bool `name:"yes" help:"Do not ask for confirmation. Commands never ask without a terminal."`
}

// errDeclined is returned by a command that was not confirmed.
var errDeclined = errors.New("not confirmed, nothing was changed")

// confirm asks the user for confirmation. Without a terminal, or with --yes, it does
// not ask.
func (c *confirmation) confirm(ctx context.Context, p process, question string) error {
	if c.Yes || p.answers == nil {
		return nil
	}
	if _, err := fmt.Fprint(p.stderr, question, " [y/N] "); err != nil {
		return err
	}
	typed := make(chan string, 1)
	go func() { // if nobody answers, it ends with the process, because reading a terminal cannot be interrupted
		line, _ := bufio.NewReader(p.answers).ReadString('\n') // end of input means no
		typed <- line
	}()
	select {
	case line := <-typed:
		if answer := strings.ToLower(strings.TrimSpace(line)); answer == "y" || answer == "yes" {
			return nil
		}
	case <-ctx.Done():
	}
	return errDeclined
}

// personAt returns the terminal where a user can answer questions printed to out, or
// nil if there is none.
func personAt(in *os.File, out io.Writer) io.Reader {
	screen, ok := out.(*os.File)
	if !ok || !term.IsTerminal(int(screen.Fd())) || !term.IsTerminal(int(in.Fd())) {
		return nil
	}
	return in
}

// confirmRetention asks for confirmation if another retention of a policy or tenant is doubtful or
// would delete samples. An empty one, and 0s, stand for none. It returns the retention to send. The
// server rejects a doubtful one that nobody has confirmed, as in a script without --yes.
func (c *confirmation) confirmRetention(ctx context.Context, p process, from *adminFlags, kind, name, retention string) (string, error) {
	after, _ := config.ParseDuration(retention) // the server reports an invalid one
	if after <= 0 || !c.Yes && p.answers == nil {
		return retention, nil
	}
	confirmed, doubt := retention, config.DoubtRetention(retention)
	if doubt != nil {
		confirmed = config.ConfirmedRetention(after)
		if _, err := fmt.Fprintf(p.stderr, "warning: the retention %v\n", doubt); err != nil {
			return "", err
		}
	}
	if c.Yes {
		return confirmed, nil
	}
	var now struct{ Retention, Shortening string }
	if _, err := from.read(ctx, p, "describe/"+kind, url.Values{kind: {name}, "retention": {retention}}, &now); err != nil {
		return "", err
	}
	question := fmt.Sprintf("Limit the age of the samples of %s %s to %s?", kind, name, retention)
	switch before, _ := config.ParseDuration(now.Retention); { // 0 for a tenant without its own
	case after < before:
		question = fmt.Sprintf("Lower the retention of %s %s from %s to %s?", kind, name, now.Retention, retention)
	case before != 0 && doubt == nil:
		return confirmed, nil
	}
	effect := cmp.Or(now.Shortening, "older samples are deleted") // an older server does not count them
	if _, err := fmt.Fprintf(p.stderr, "warning: %s\n", effect); err != nil {
		return "", err
	}
	return confirmed, c.confirm(ctx, p, question)
}

// distinctWriter drops repeated writes, since a change repeats warnings of its preview.
type distinctWriter struct {
	io.Writer
	written []string
}

func (w *distinctWriter) Write(b []byte) (int, error) {
	if slices.Contains(w.written, string(b)) {
		return len(b), nil
	}
	w.written = append(w.written, string(b))
	return w.Writer.Write(b)
}
