//go:build !linux

package sysmon

// Relax does nothing on this platform.
func Relax() {}

// Exempt does nothing on this platform.
func Exempt() {}
