package chunk

import "golang.org/x/sys/cpu"

// readFirstBuckets does the beginning of readBuckets. It stops before a number of more than 25 bits, and
// near the end of the stream. It returns how many buckets it has read, and the change of the last one.
// GODEBUG=cpu.avx2=off turns it off.
func (r *streamReader) readFirstBuckets(out []float64, buckets []trend) (n int, change int64) {
	if !cpu.X86.HasAVX2 || !cpu.X86.HasBMI2 { // processors with both have LZCNT
		return 0, 0
	}
	return readBucketsBMI2(&r.msbReader, out[:len(buckets)], &buckets[0], &r.seen)
}

//go:noescape
func readBucketsBMI2(r *msbReader, out []float64, buckets *trend, seen *uint64) (n int, change int64)

const shortCodeBits = 13 //nolint:unused // the assembly reads it

// shortValues has the number with which some bits begin. Its index is their complement.
var shortValues = func() (all [1 << shortCodeBits]int16) { //nolint:unused // the assembly reads it
	for i := range all {
		var v int64
		readShortCode(&v, ^uint64(i)<<(64-shortCodeBits))
		all[i] = int16(v)
	}
	return all
}()
