package registry

import (
	"context"
	"log/slog"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// A node that starts waits only seconds for its file to be applied.
func TestANewLeaderReadsTheFileAtOnce(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "tenants.yml")
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		elected := time.Now().Add(1234 * time.Millisecond)
		f := Follower{
			Path: func() string { return missing }, Leads: func() bool { return time.Now().After(elected) }, Logger: slog.New(slog.DiscardHandler),
			Applied: func(err error) {
				if err != nil {
					stop()
				}
			},
		}
		f.Run(ctx)
		if late := time.Since(elected); late < 0 || late > time.Second {
			t.Errorf("the file is read %v after the election", late)
		}
	})
}
