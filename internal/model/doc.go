// Package model groups what several floors exchange: log entries (wire), calls between nodes (nodeproto), the mark
// of a delta (deltamark), the fates of samples (ledger), retention classes (retention), the order of series (labelorder),
// the text and the options of a query (querytext, queryctx), and the way into the write path (writepath, writeproto).
package model
