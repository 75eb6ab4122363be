// Package testpromql has what differential tests of queries share: random expressions, Prometheus'
// engine over lists of samples as the oracle, and the comparison of two answers.
package testpromql
