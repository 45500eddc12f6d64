package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
)

const (
	manifestMagic = "ZLEDGER1"
	walMagic      = "ZLEDGERW" // replaces manifestMagic if the log is kept in a WAL
	maxManifest   = 4 << 20    // bytes; a segment of a WAL takes some 250
)

var errManifest = errors.New("the manifest is damaged")

// encode serializes the manifest; doc.go has the layout.
func (l manifest) encode() []byte {
	magic := manifestMagic
	if l.segments != nil {
		magic = walMagic
	}
	dst := append([]byte(nil), magic...)
	dst = appendField(dst, []byte(l.member))
	dst = binary.BigEndian.AppendUint64(dst, l.first)
	dst = binary.BigEndian.AppendUint64(dst, l.last)
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(l.values)))
	for _, k := range slices.Sorted(maps.Keys(l.values)) {
		dst = appendField(appendField(dst, []byte(k)), l.values[k])
	}
	if l.segments != nil {
		dst = append(binary.BigEndian.AppendUint32(dst, uint32(len(l.segments))), l.segments...)
	}
	return binary.BigEndian.AppendUint32(dst, crc32.Checksum(dst, castagnoli))
}

func appendField(dst, field []byte) []byte {
	return append(binary.BigEndian.AppendUint16(dst, uint16(len(field))), field...)
}

// decodeManifest reads what encode made, strictly.
func decodeManifest(data []byte) (manifest, error) {
	if len(data) > maxManifest || len(data) < len(manifestMagic)+4 {
		return manifest{}, fmt.Errorf("%w: %d bytes that are not a manifest", errManifest, len(data))
	}
	magic := string(data[:len(manifestMagic)])
	if magic != manifestMagic && magic != walMagic {
		return manifest{}, fmt.Errorf("%w: %d bytes that are not a manifest", errManifest, len(data))
	}
	body := data[:len(data)-4]
	if binary.BigEndian.Uint32(data[len(body):]) != crc32.Checksum(body, castagnoli) {
		return manifest{}, fmt.Errorf("%w: %w", errManifest, errSeal)
	}
	in := fields{rest: body[len(manifestMagic):]}
	l := manifest{member: string(in.field()), first: in.number(8), last: in.number(8)}
	for n := in.number(2); n > 0 && !in.bad; n-- {
		k := string(in.field())
		if l.values == nil {
			l.values = make(map[string][]byte)
		}
		l.values[k] = slices.Clone(in.field())
	}
	if magic == walMagic {
		l.segments = append([]byte{}, in.take(int(in.number(4)))...)
	}
	if in.bad || len(in.rest) != 0 || l.first == 0 || l.first > l.last+1 || l.last+1 == 0 {
		return manifest{}, fmt.Errorf("%w: entries %d to %d, %d bytes left", errManifest, l.first, l.last, len(in.rest))
	}
	return l, nil
}

// fields reads the parts of a manifest. A short read sets bad.
type fields struct {
	rest []byte
	bad  bool
}

func (f *fields) take(n int) []byte {
	if n > len(f.rest) {
		f.bad, f.rest = true, nil
		return nil
	}
	out := f.rest[:n]
	f.rest = f.rest[n:]
	return out
}

func (f *fields) number(size int) uint64 {
	var v uint64
	for _, b := range f.take(size) {
		v = v<<8 | uint64(b)
	}
	return v
}

func (f *fields) field() []byte { return f.take(int(f.number(2))) }
