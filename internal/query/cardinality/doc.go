// Package cardinality counts series by their labels, shard by shard. A shard's count is
// small, whatever the number of its series, so that other nodes can send it.
package cardinality
