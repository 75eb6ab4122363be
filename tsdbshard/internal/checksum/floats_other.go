//go:build !amd64

package checksum

func vectorFloats([]byte, []int64, []float64) int { return 0 }
