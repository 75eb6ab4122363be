package admin

import (
	"net/http"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/config"
)

// parseRetention reads the parameter retention. It returns 0 if there is none.
func parseRetention(r *http.Request) (time.Duration, error) {
	text := r.FormValue("retention")
	if text == "" {
		return 0, nil
	}
	retention, err := config.ParseDuration(text)
	if err != nil {
		return 0, quorate.Errorf(quorate.Invalid, "retention: %w", err)
	}
	if retention < 0 {
		return 0, quorate.Errorf(quorate.Invalid, "retention: %q is negative; write a duration such as 30d", text)
	}
	return retention, nil
}

// rejectDoubtful rejects the parameter retention if it probably has the wrong unit. A request may
// repeat the retention in force.
func rejectDoubtful(r *http.Request, retention, inForce time.Duration) error {
	if doubt := config.DoubtRetention(r.FormValue("retention")); doubt != nil && retention != inForce {
		return quorate.Errorf(quorate.Invalid, "the retention %w", doubt)
	}
	return nil
}
