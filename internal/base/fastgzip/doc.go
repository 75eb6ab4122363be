// Package fastgzip writes gzip (RFC 1952) for responses that are mostly labels and numbers.
//
// Even at its fastest level, a general compressor takes longer for such a text than it takes to
// read and format its samples. It finds many short matches in digits, which save next to nothing.
// This one takes only longer matches, passes quickly over digits, compares each row of samples with
// the one before, and builds its Huffman codes from a sample.
// BenchmarkWriter compares speed and size.
//
// Each block of the input becomes one block of DEFLATE (RFC 1951) with dynamic codes. Its matches
// stay within the block. Every symbol has a code, so a misleading sample costs only space.
package fastgzip
