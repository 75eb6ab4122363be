package timetext

import (
	"strings"
	"time"

	"github.com/prometheus/common/model"
)

// Forever is the duration that stands for no limit. It is stored like any other, and is a little over
// 100y, which is the longest that a setting takes as a number.
const Forever = 100 * 366 * 24 * time.Hour

const foreverText = "forever"

// ParseDuration parses a duration in PromQL's format, such as 1d12h, or the word forever.
func ParseDuration(text string) (time.Duration, error) {
	if strings.EqualFold(text, foreverText) {
		return Forever, nil
	}
	d, err := model.ParseDuration(text)
	return time.Duration(d), err
}

// Duration formats a duration so that ParseDuration reads it.
func Duration(d time.Duration) string {
	if d == Forever {
		return foreverText
	}
	return model.Duration(d).String()
}
