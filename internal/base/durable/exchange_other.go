//go:build !linux

package durable

import (
	"errors"
	"os"
)

// exchange is not supported on this platform.
func exchange(a, b string) error {
	return &os.LinkError{Op: "exchange", Old: a, New: b, Err: errors.ErrUnsupported}
}
