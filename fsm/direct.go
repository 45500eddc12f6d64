package fsm

import (
	"encoding/binary"

	"github.com/zerokeeper/zero/fsm/codec"
)

// direct encodes the hot types of sections without reflection, to the same bytes as package codec.
// Fields with a level are left to codec: append must delegate if such a field is set, and read must
// zero it.
type direct interface {
	append(dst []byte) []byte
	// read accepts only the output of append. After a failure the receiver is undefined.
	read(src []byte) (rest []byte, ok bool)
}

var _, _, _ direct = (*Header)(nil), (*PutSection)(nil), (*Section)(nil)

// appendValue is codec.Append with a fast path.
func appendValue(dst []byte, v any) []byte {
	if d, ok := v.(direct); ok {
		return d.append(dst)
	}
	return codec.Append(dst, v)
}

// decodeValue is codec.Decode with a fast path.
func decodeValue(src []byte, v any) error {
	if d, ok := v.(direct); ok {
		if rest, ok := d.read(src); ok && len(rest) == 0 {
			return nil
		}
	}
	return codec.Decode(src, v)
}

// decodeHeader reads an entry's header and returns the remaining bytes.
func decodeHeader(src []byte) (h Header, rest []byte, err error) {
	if rest, ok := h.read(src); ok {
		return h, rest, nil
	}
	slow := new(Header) // separate, so that h stays on the stack
	rest, err = codec.DecodePrefix(src, slow)
	return *slow, rest, err
}

func (h *Header) append(dst []byte) []byte {
	if h.Cause != (Cause{}) {
		slow := *h // separate, so that h stays on the stack
		return codec.Append(dst, &slow)
	}
	dst = binary.AppendVarint(append(dst, 5), h.Time)
	dst = codec.AppendString(dst, h.Session)
	dst = binary.AppendUvarint(dst, h.Seq)
	dst = binary.AppendUvarint(dst, h.Acked)
	return binary.AppendUvarint(dst, h.Term)
}

func (h *Header) read(src []byte) (rest []byte, ok bool) {
	f := codec.ReadFields(src, 5)
	h.Cause = Cause{}
	h.Time, h.Session, h.Seq, h.Acked, h.Term = f.Int(), f.String(), f.Uint(), f.Uint(), f.Uint()
	return f.End()
}

func (c *PutSection) append(dst []byte) []byte {
	dst = codec.AppendString(append(dst, 5), c.ID)
	dst = codec.AppendString(dst, c.Section)
	dst = codec.AppendString(dst, c.Data)
	compare := byte(0)
	if c.Compare {
		compare = 1
	}
	return binary.AppendUvarint(append(dst, compare), c.Version)
}

func (c *PutSection) read(src []byte) (rest []byte, ok bool) {
	f := codec.ReadFields(src, 5)
	*c = PutSection{} // the receiver is reused
	c.ID, c.Section = f.Strings()
	c.Data, c.Compare, c.Version = f.Bytes(), f.Bool(), f.Uint()
	return f.End()
}

func (s *Section) append(dst []byte) []byte {
	dst = codec.AppendString(append(dst, 7), s.ID)
	dst = codec.AppendString(dst, s.Section)
	dst = codec.AppendString(dst, s.Data)
	dst = binary.AppendVarint(dst, s.Timestamp)
	dst = binary.AppendUvarint(dst, s.Index)
	dst = binary.AppendUvarint(dst, s.Version)
	return binary.AppendUvarint(dst, uint64(s.TTL))
}

func (s *Section) read(src []byte) (rest []byte, ok bool) {
	f := codec.ReadFields(src, 7)
	s.ID, s.Section = f.Strings()
	s.Data, s.Timestamp = f.Bytes(), f.Int()
	s.Index, s.Version, s.TTL = f.Uint(), f.Uint(), f.Uint32()
	return f.End()
}
