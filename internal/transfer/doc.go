// Package transfer groups the ways in and out other than remote write and queries: other
// formats (intake, otlp, sampletext), Prometheus' blocks (interchange, tsdbblock, blockmerge, plainchunk),
// the way of imports and rules into the write path (writepath, overlap), and streams and forwarders (follow, forward).
// They share one encoder of remote write (writeproto).
package transfer
