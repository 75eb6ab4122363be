package checksum

import "golang.org/x/sys/cpu"

// vectorLogicalFloats runs the loop of appendLogicalFloats for the first n floats, four at a time.
func vectorLogicalFloats(out []byte, times []int64, values []float64) (n int) {
	if n = len(times) &^ 3; n == 0 || !cpu.X86.HasAVX2 {
		return 0
	}
	logicalFloatsAVX2(out[:16*n], times[:n], values[:n])
	return n
}

//go:noescape
func logicalFloatsAVX2(out []byte, times []int64, values []float64)
