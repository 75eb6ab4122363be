// Package testzstd lets tests read and write blocks in testing/synctest.
//
// The zstd library has one encoder and one decoder for a process, and makes new ones when
// a garbage collection has taken them. They have channels. If one is made in a bubble, the
// process crashes when another bubble uses it, or a finalizer closes it.
package testzstd

import (
	"runtime"
	"runtime/debug"
	_ "unsafe" // for go:linkname
	"weak"

	"github.com/klauspost/compress/zstd"
)

//go:linkname sharedEncoder github.com/klauspost/compress/zstd.simpleEnc
var sharedEncoder weak.Pointer[zstd.Encoder]

//go:linkname sharedDecoder github.com/klauspost/compress/zstd.simpleDec
var sharedDecoder weak.Pointer[zstd.Decoder]

// Keep has the library make both, and keeps them until release is called. TestMain calls
// it, outside of all bubbles.
func Keep() (release func()) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection would take them at once
	if _, err := zstd.DecodeTo(nil, zstd.EncodeTo(nil, []byte("x"))); err != nil {
		panic(err)
	}
	encoder, decoder := sharedEncoder.Value(), sharedDecoder.Value()
	if encoder == nil || decoder == nil {
		panic("the zstd library keeps its shared codecs elsewhere now")
	}
	return func() {
		runtime.KeepAlive(encoder)
		runtime.KeepAlive(decoder)
	}
}
