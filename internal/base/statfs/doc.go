// Package statfs reads the answer of statfs(2), whose fields differ between operating systems.
package statfs
