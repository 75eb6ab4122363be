// Package timeorder sorts the samples of one series by time, and keeps the first of each timestamp
// (PROTOCOL 19). Reads, flushes and the seal use it where late samples make chunks overlap.
package timeorder
