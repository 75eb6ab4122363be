// Package goapi tests that the public Go API neither shrinks nor grows. It has no code but tests.
//
// The public API is every exported name that another module can import, with methods and fields.
// Two files list it, one name a line with its type:
//
//	released.txt    the names of version 0.4.0, which has all those of earlier versions
//	added.txt       later names, in groups. Each group begins with a comment that says why it is exported
//
// The test prints the lines that differ. Never delete or change the line of a released name to make
// it pass: users' programs would no longer compile. The exception is a type that moves and leaves an
// alias behind. Its lines get the new name.
//
// The line of an interface names its methods, because one more would break users' implementations.
// A type that users cannot write, since it has an internal or unexported name, is not listed.
package goapi
