package unreadable

import "errors"

var (
	// ErrDamaged is wrapped by errors about corrupt bytes.
	ErrDamaged = errors.New("damaged bytes")
	// ErrFormat is wrapped by errors about a format version that this binary does not know.
	ErrFormat = errors.New("unknown format version")
)
