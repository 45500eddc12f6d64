package binlog

import (
	"bytes"
	"hash/crc32"
	"testing"

	"github.com/zerokeeper/zero/transport/binlogevent"
)

func TestOnlyAFilesTopKeepsTheStartTime(t *testing.T) {
	const startTime = len(magic) + headerSize + 52
	for _, name := range []string{"kinds.bin", "mysql.bin"} {
		r, err := NewReader(bytes.NewReader(sample(t, name)))
		if err != nil {
			t.Fatal(err)
		}
		end := len(r.header) - crc32.Size
		le.PutUint32(r.header[startTime:], 7)
		le.PutUint32(r.header[end:], crc32.ChecksumIEEE(r.header[len(magic):end]))
		for top, want := range map[bool]uint32{true: 7, false: 0} {
			header := r.RelayHeader(true, top)
			if _, err := NewReader(bytes.NewReader(header)); err != nil || le.Uint32(header[startTime:]) != want {
				t.Errorf("%s, top %v: %x, %v", name, top, header, err)
			}
		}
	}
}

func TestMySQLsLaterPartsBeginWithARotation(t *testing.T) {
	r, err := NewReader(bytes.NewReader(sample(t, "mysql.bin")))
	if err != nil {
		t.Fatal(err)
	}
	event := r.RelayHeader(false, true)[len(r.header)-len(magic):]
	end := len(event) - crc32.Size
	if end < headerSize || event[4] != binlogevent.Rotate || int(le.Uint32(event[9:])) != len(event) || le.Uint32(event[end:]) != crc32.ChecksumIEEE(event[:end]) {
		t.Errorf("after the format description: %x", event)
	}
}
