// Package testserver speaks to servers in tests as clients and operators do:
// over HTTP. It starts none, so that the tests of every package can use it.
package testserver
