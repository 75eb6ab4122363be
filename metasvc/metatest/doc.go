// Package metatest has the leader, the cast and the states that the tests of metasvc's
// packages share.
//
// Users are not meant to import this package: it serves Quorate's tests.
package metatest
