package feed

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// FuzzListedFiles: a row is found behind any other packet, however the writes divide the answer.
func FuzzListedFiles(f *testing.F) {
	f.Add([]byte{}, uint8(0))
	f.Add([]byte("\x08b.000001\x03400"), uint8(6))
	f.Add(make([]byte, 3*rowStart), uint8(255))
	f.Fuzz(func(t *testing.T, before []byte, piece uint8) {
		var last place
		a := answer{heard: func(p place) { last = p }}
		for part := range slices.Chunk(packet.AppendPacket(packet.AppendPacket(nil, 1, before), 2, []byte("\x08b.000002\x03517\x02No")), 1+int(piece)) {
			a.scan(part)
		}
		if last != (place{"b.000002", 517}) {
			t.Errorf("the end is %v", last)
		}
	})
}
