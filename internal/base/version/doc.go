// Package version holds Quorate's version. The binary and tools/packages/build.sh read it here, and
// a test lists the files that repeat it.
//
// The version is for people. Nodes decide what they can do together by their formats, and
// never compare versions.
package version
