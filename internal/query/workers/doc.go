// Package workers shares the processors among the queries of a process.
package workers
