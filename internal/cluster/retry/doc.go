// Package retry has the one retry loop of writes, reads and deletions. The code that meets an
// error marks it if another attempt may succeed. Only the loop pauses, so pauses never add up.
package retry
