package frontend

import (
	"net"
	"net/netip"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
)

// idleBufferSize is the read buffer that a connection keeps between commands. Most commands fit.
const idleBufferSize = 1 << 10

// Limits bound the reading of a command.
type Limits struct {
	ReadTimeout time.Duration // for the rest of a packet that has begun
	MaxBuffered int           // bytes of a command that ReadCommand buffers
	MaxPacket   int           // bytes of a command that ReadWhole accepts
}

// Conn is a connection to a client. The session's goroutine owns it. Other goroutines may read ID and Remote and set the
// deadlines of Net, under the session's mutex.
type Conn struct {
	link.Link

	ID     uint32 // the connection id that the client is told
	Remote string // the client's address, for messages
	Local  bool   // the client uses the unix socket, which needs no TLS

	// The options of the client's login. Each of its server connections logs in with the same.
	Caps      uint32
	Extended  uint32 // MariaDB's further capabilities
	MaxPacket uint32
	Collation byte
	ChangedTo *uint16 // the collation of the latest COM_CHANGE_USER; nil if none came
	Attrs     []byte

	limits Limits
}

// New returns the connection of a client that was just accepted.
func New(nc net.Conn, limits Limits) Conn {
	c := Conn{Link: link.New(link.Prompt(nc), idleBufferSize), Remote: "localhost", Local: nc.RemoteAddr().Network() == "unix", limits: limits}
	if !c.Local {
		c.Remote = nc.RemoteAddr().String()
	}
	return c
}

// Origin is the client's address. It is not valid for the unix socket.
func (c *Conn) Origin() netip.AddrPort {
	from, _ := netip.ParseAddrPort(c.Remote)
	return netip.AddrPortFrom(from.Addr().Unmap().WithZone(""), from.Port())
}

// Host is the client's address without its port, as in 'user'@'host'.
func (c *Conn) Host() string {
	host, _, err := net.SplitHostPort(c.Remote)
	if err != nil {
		return c.Remote
	}
	return host
}
