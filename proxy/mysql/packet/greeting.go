package packet

import (
	"bytes"
	"encoding/binary"
	"fmt"
)

// Greeting is the server's first packet, protocol version 10.
type Greeting struct {
	Version      string
	ConnectionID uint32
	Salt         []byte // saltSize bytes
	Caps         uint32
	Extended     uint32 // MariaDB's, if Caps lacks CapLongPassword
	Collation    byte
	Status       uint16
	Plugin       string
}

// AppendGreeting appends the payload of g.
func AppendGreeting(b []byte, g Greeting) []byte {
	b = append(b, 10)
	b = append(b, g.Version...)
	b = append(b, 0)
	b = append(b, byte(g.ConnectionID), byte(g.ConnectionID>>8), byte(g.ConnectionID>>16), byte(g.ConnectionID>>24))
	b = append(b, g.Salt[:8]...)
	b = append(b, 0, byte(g.Caps), byte(g.Caps>>8), g.Collation, byte(g.Status), byte(g.Status>>8),
		byte(g.Caps>>16), byte(g.Caps>>24), saltSize+1)
	b = append(b, make([]byte, 6)...)
	b = binary.LittleEndian.AppendUint32(b, extended(g.Caps, g.Extended))
	b = append(b, g.Salt[8:]...)
	b = append(b, 0)
	b = append(b, g.Plugin...)
	return append(b, 0)
}

// ParseGreeting reads a server's greeting. If the server refuses the connection, ParseGreeting
// returns the ERR packet as an *Error.
func ParseGreeting(p []byte) (Greeting, error) {
	if len(p) > 0 && p[0] == HeadERR {
		e, err := ParseERR(p)
		if err != nil {
			return Greeting{}, err
		}
		return Greeting{}, e
	}
	c := cursor{p: p}
	if v := c.u8("protocol version"); c.err == nil && v != 10 {
		return Greeting{}, fmt.Errorf("%w: protocol version %d, want 10", ErrMalformed, v)
	}
	g := Greeting{Version: string(c.nul("server version")), ConnectionID: c.u32("connection id")}
	g.Salt = append(g.Salt, c.take(8, "salt")...)
	c.take(1, "filler")
	g.Caps = uint32(c.u16("capabilities"))
	g.Collation = c.u8("collation")
	g.Status = c.u16("status")
	g.Caps |= uint32(c.u16("capabilities")) << 16
	saltLen := int(c.u8("salt length"))
	c.take(6, "reserved bytes")
	g.Extended = extended(g.Caps, c.u32("MariaDB's capabilities"))
	rest := c.take(max(13, saltLen-8), "salt")
	if c.err == nil {
		g.Salt = append(g.Salt, rest[:saltSize-8]...)
	}
	if g.Caps&CapPluginAuth != 0 && c.err == nil {
		name, _, _ := bytes.Cut(c.p, []byte{0}) // some old servers leave the NUL out
		g.Plugin = string(name)
	}
	if c.err != nil {
		return Greeting{}, fmt.Errorf("greeting: %w", c.err)
	}
	return g, nil
}

// extended returns ext if caps announces MariaDB's capabilities, and otherwise 0.
func extended(caps, ext uint32) uint32 {
	if caps&CapLongPassword != 0 {
		return 0
	}
	return ext
}

// AuthSwitch is a server's request to log in with another plugin.
type AuthSwitch struct {
	Plugin string
	Salt   []byte
}

func AppendAuthSwitch(b []byte, a AuthSwitch) []byte {
	b = append(b, HeadEOF)
	b = append(b, a.Plugin...)
	b = append(b, 0)
	b = append(b, a.Salt...)
	if a.Plugin == PluginEd25519 {
		return b
	}
	return append(b, 0)
}

// ParseAuthSwitch reads the payload of an AuthSwitchRequest. A lone 0xfe asks for the password hash that was
// used before MySQL 4.1; it comes back as plugin "mysql_old_password".
func ParseAuthSwitch(p []byte) (AuthSwitch, error) {
	if len(p) == 0 || p[0] != HeadEOF {
		return AuthSwitch{}, fmt.Errorf("%w: not an AuthSwitchRequest", ErrMalformed)
	}
	if len(p) == 1 {
		return AuthSwitch{Plugin: "mysql_old_password"}, nil
	}
	c := cursor{p: p[1:]}
	a := AuthSwitch{Plugin: string(c.nul("plugin name"))}
	if c.err != nil {
		return AuthSwitch{}, fmt.Errorf("AuthSwitchRequest: %w", c.err)
	}
	a.Salt = c.p
	if a.Plugin != PluginEd25519 { // that nonce is binary, and may end in a zero
		a.Salt = bytes.TrimSuffix(c.p, []byte{0})
	}
	return a, nil
}
