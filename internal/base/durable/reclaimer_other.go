//go:build !linux

package durable

import "os"

// holderOf cannot tell on this platform.
func holderOf(*os.File) holder { return heldOtherwise }
