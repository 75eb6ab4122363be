package simulation

import (
	"encoding/binary"
	"hash/crc32"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/nodeproto"
)

// checksumLength is the length of the checksum's field, which comes first.
const checksumLength = 5

// exaggerate changes a promise in a response to one hour, which is longer than the
// member keeps it. Other responses are returned unchanged.
func exaggerate(answer []byte) []byte {
	var m nodeproto.RaftResponse
	if proto.Unmarshal(answer, &m) != nil || m.GetPromiseMs() == 0 {
		return answer
	}
	m.PromiseMs = uint64(time.Hour / time.Millisecond)
	b, err := proto.Marshal(&m)
	if err != nil {
		return answer
	}
	binary.LittleEndian.PutUint32(b[1:], crc32.Checksum(b[checksumLength:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}
