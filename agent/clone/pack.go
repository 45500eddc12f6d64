package clone

import (
	"encoding/binary"
	"time"

	"github.com/klauspost/compress/s2"
)

const (
	// fastLink is the speed, in bytes a second, above which a link outruns the compression.
	fastLink = 190 << 20
	// maxSpare is how far back the packer remembers.
	maxSpare = 500 * time.Millisecond
)

// packer makes S2 blocks. It compresses only while the stream waits for the throttle or a slow link.
// Compression would be the slowest step of any other stream.
type packer struct {
	spare time.Duration // how much longer the stream has waited than a fast link would need
}

func (p *packer) waited(d time.Duration) { p.spare = max(-maxSpare, min(p.spare+d, maxSpare)) }

// pack encodes a block that is not empty into a buffer of maxFrame bytes.
func (p *packer) pack(buffer, block []byte) []byte {
	if p.spare > 0 {
		//lint:ignore SA1019 S2 is the format of the stream, which older agents read too.
		return s2.Encode(buffer[:maxFrame], block)
	}
	const literal = 63 << 2 // S2's tag for plain bytes with a length of 32 bits
	buffer = append(binary.AppendUvarint(buffer[:0], uint64(len(block))), literal)
	return append(binary.LittleEndian.AppendUint32(buffer, uint32(len(block)-1)), block...)
}
