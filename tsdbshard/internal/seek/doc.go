// Package seek answers long queries over a sealed set without decoding most of its floats. A function
// such as rate needs little more than the samples at the ends of each slice of time. A Reader finds
// these in the packed chunks or in their summaries, and adds them to a kernel.Timeline.
package seek
