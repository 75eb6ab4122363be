package main

import (
	"cmp"

	"github.com/quorate/quorate/internal/base/timetext"
)

// AfterApply is kong's hook for when all flags are read.
func (c *importCommand) AfterApply() error { resolveOpenEnd(c.From, c.To); return nil } //nolint:unparam // kong wants this signature

// AfterApply is kong's hook for when all flags are read.
func (c *exportCommand) AfterApply() error { resolveOpenEnd(c.From, c.To); return nil } //nolint:unparam // kong wants this signature

// resolveOpenEnd reads an end such as 1e12 as seconds, as the query API does. Both times may be nil.
func resolveOpenEnd(from, to *instant) {
	if to != nil && timetext.IsOpenEnd(cmp.Or(from, new(instant)).text, to.text) {
		to.ms *= 1000
	}
}
