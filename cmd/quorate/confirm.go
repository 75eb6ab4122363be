package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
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

// confirmRetention asks for confirmation if another retention of a policy or tenant would
// delete samples. An empty one, and 0s, stand for none.
func (c *confirmation) confirmRetention(ctx context.Context, p process, from *adminFlags, kind, name, retention string) error {
	if retention == "" || c.Yes || p.answers == nil {
		return nil
	}
	after, err := config.ParseDuration(retention)
	if err != nil {
		return usageError{fmt.Errorf("retention: %w", err)}
	}
	if after == 0 {
		return nil
	}
	var now struct{ Retention string }
	if _, err := from.read(ctx, p, "describe/"+kind, url.Values{kind: {name}}, &now); err != nil {
		return err
	}
	question := fmt.Sprintf("Limit the age of the samples of %s %s to %s?", kind, name, retention)
	if now.Retention != "" {
		before, err := config.ParseDuration(now.Retention)
		if err != nil {
			return fmt.Errorf("read the retention from %s: %w", from.URL.Host, err)
		}
		if after >= before {
			return nil
		}
		question = fmt.Sprintf("Lower the retention of %s %s from %s to %s?", kind, name, now.Retention, retention)
	}
	return c.confirm(ctx, p, question+" Older samples are deleted.")
}
