package packet

import "fmt"

// OK is what the proxy reads from the packets that end a result.
type OK struct {
	Affected uint64
	InsertID uint64
	Status   uint16
	Warnings uint16
}

// ParseOK reads an OK packet, including the OK that replaces a deprecated EOF. Bytes after the
// warning count are ignored and may be missing.
func ParseOK(p []byte) (OK, error) {
	if len(p) == 0 || p[0] != HeadOK && p[0] != HeadEOF {
		return OK{}, fmt.Errorf("%w: not an OK packet", ErrMalformed)
	}
	c := cursor{p: p[1:]}
	ok := OK{Affected: c.lenenc("affected rows"), InsertID: c.lenenc("insert id")}
	ok.Status, ok.Warnings = c.u16("status"), c.u16("warnings")
	return ok, c.err
}

// SetWarnings overwrites the count of warnings in an OK packet. It leaves a truncated packet alone.
func SetWarnings(p []byte, n uint16) {
	c := cursor{p: p}
	c.u8("header")
	c.lenenc("affected rows")
	c.lenenc("insert id")
	c.u16("status")
	if count := c.take(2, "warnings"); c.err == nil {
		count[0], count[1] = byte(n), byte(n>>8)
	}
}

// ParseEOF reads an EOF packet.
func ParseEOF(p []byte) (OK, error) {
	if len(p) != 5 || p[0] != HeadEOF {
		return OK{}, fmt.Errorf("%w: not an EOF packet", ErrMalformed)
	}
	c := cursor{p: p[1:]}
	ok := OK{Warnings: c.u16("warnings")}
	ok.Status = c.u16("status")
	return ok, c.err
}

// AppendOK appends the payload of a plain OK packet with the given status.
func AppendOK(b []byte, status uint16) []byte {
	return append(b, HeadOK, 0, 0, byte(status), byte(status>>8), 0, 0)
}

// AppendOKSaying is AppendOK with a text for the client.
func AppendOKSaying(b []byte, status uint16, info string) []byte {
	b = AppendOK(b, status)
	if info == "" {
		return b
	}
	return append(AppendLenenc(b, uint64(len(info))), info...)
}

// OKSays returns the text of an OK packet, "" if it has none.
func OKSays(p []byte) string {
	c := cursor{p: p[1:]}
	c.lenenc("affected rows")
	c.lenenc("insert id")
	c.take(4, "status and warnings")
	if c.err != nil || len(c.p) == 0 {
		return ""
	}
	said := c.bytes("text")
	if c.err != nil {
		return ""
	}
	return string(said)
}

// AppendPacket appends one physical packet. The payload must not exceed MaxPayload.
func AppendPacket(b []byte, seq byte, payload []byte) []byte {
	n := len(payload)
	b = append(b, byte(n), byte(n>>8), byte(n>>16), seq)
	return append(b, payload...)
}
