//go:build !linux

package leaseclock

import "time"

// suspended is not known here. The wall clock still tells.
func suspended() time.Duration { return 0 }
