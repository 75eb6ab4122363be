package remote

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/haclaim"
)

func TestOnlyRequestsThatSendersRepeatAreReported(t *testing.T) {
	for name, c := range map[string]struct {
		err  error
		want bool
	}{
		"stored":      {nil, false},
		"invalid":     {quorate.Errorf(quorate.Invalid, "no name"), false},
		"a standby":   {fmt.Errorf("wait: %w", haclaim.ErrStandby), false},
		"no memory":   {errNoBudget, true},
		"over a rate": {quorate.Errorf(quorate.Limited, "too fast"), true},
		"a timeout":   {context.DeadlineExceeded, true},
	} {
		t.Run(name, func(t *testing.T) {
			told := false
			h := &Handler{config: Config{Retry: func(context.Context, string, time.Time) { told = true }}}
			h.noteRetry(t.Context(), "acme", c.err)
			require.Equal(t, c.want, told)
		})
	}
}
