// Package trash keeps the files that replicas have given up, until they are old or their space is
// needed. It is the only place where files of samples are deleted. It never deletes a file outside
// its own entries (PROTOCOL 16).
package trash
