package binlog

import "math/bits"

// fields reads the values of an event's body. After the first bad value, all values are zero.
type fields struct {
	rest []byte
	bad  bool
}

func (f *fields) take(n int) (b []byte) {
	if f.bad = f.bad || n > len(f.rest); !f.bad {
		b, f.rest = f.rest[:n], f.rest[n:]
	}
	return b
}

// fixed reads a number of up to 8 bytes.
func (f *fields) fixed(size int) uint64 {
	var b [8]byte
	copy(b[:], f.take(size))
	return le.Uint64(b[:])
}

func (f *fields) packed() uint64 {
	switch first := f.fixed(1); first {
	case 252:
		return f.fixed(2)
	case 253:
		return f.fixed(3)
	case 254:
		return f.fixed(8)
	default:
		f.bad = f.bad || first > 250
		return first
	}
}

func (f *fields) varint() uint64 {
	first := f.fixed(1)
	more := bits.TrailingZeros8(^uint8(first))
	if more == 8 {
		return f.fixed(8)
	}
	return (first | f.fixed(more)<<8) >> (more + 1)
}

// tag reads a GTID's tag, which the server keeps in lower case.
func (f *fields) tag() string {
	size := f.varint()
	if f.bad = f.bad || size > maxTag; f.bad {
		return ""
	}
	tag := f.take(int(size))
	for i, c := range tag {
		f.bad = f.bad || !(c == '_' || 'a' <= c && c <= 'z' || i > 0 && '0' <= c && c <= '9')
	}
	return string(tag)
}
