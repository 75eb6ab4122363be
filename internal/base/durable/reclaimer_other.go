//go:build !linux

package durable

import "os"

// hasName does not matter on this platform, where no file is shortened.
func hasName(*os.File) bool { return false }

// holderOf cannot tell on this platform.
func holderOf(*os.File) holder { return heldOtherwise }
