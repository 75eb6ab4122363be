// Package unreadable has the errors about stored bytes that a shard cannot read. Package tsdbshard
// exports them. They are here so that the packages which it imports can wrap them too.
package unreadable
