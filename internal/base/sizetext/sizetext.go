// Package sizetext writes sizes for people.
package sizetext

import "fmt"

// Round writes a number of bytes with one decimal in its largest binary unit, such as "1.5 GiB".
func Round(bytes uint64) string {
	for i, unit := range []string{"TiB", "GiB", "MiB", "KiB"} {
		if value := float64(bytes) / float64(uint64(1)<<(40-10*i)); value >= 1 {
			return fmt.Sprintf("%.1f %s", value, unit)
		}
	}
	return fmt.Sprintf("%d B", bytes)
}
