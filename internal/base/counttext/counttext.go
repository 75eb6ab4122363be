// Package counttext writes a number with its noun, in the singular or the plural.
package counttext

import "fmt"

// Of returns n followed by the words for one thing or for several, as in "1 set has" and "2 sets have".
func Of[N ~int | ~int64 | ~uint64](n N, one, several string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, several)
}
