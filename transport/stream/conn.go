package stream

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"
)

const (
	// MaxHeader limits a hello and the header of an open, in bytes.
	MaxHeader = 4096
	// MaxFirst limits the data that travels with an open, in bytes.
	MaxFirst = 64 << 10

	headSize  = 8
	maxData   = 4 << 20
	tlsRecord = 16 << 10
	readAhead = 2 << 10
)

type kind uint8

const (
	kindReady kind = iota + 1
	kindOpen
	kindPending
	kindAccept
	kindRefuse
	kindData
	kindFin
	kindReset
	kindRecall
	kindVerdict
	kindOffer
	kindFlight
	kindSealed
)

const idSize = 16

type connID [idSize]byte

// payloadSizes bounds the payload of each kind. The other kinds have none.
var payloadSizes = [kindSealed + 1]struct{ least, most int }{
	kindReady:   {idSize, idSize},
	kindOpen:    {2, 2 + MaxHeader + MaxFirst},
	kindRefuse:  {1, 1 + maxReason},
	kindData:    {0, maxData},
	kindReset:   {0, maxReason},
	kindRecall:  {idSize + 4, idSize + 4},
	kindVerdict: {1, 1},
	kindOffer:   {1, 1},
	kindFlight:  {1, tlsRecord},
}

var le = binary.LittleEndian

// Conn is an authenticated connection that carries one stream after another.
type Conn struct {
	sock    *socket
	top     net.Conn      // for writing: sock, or TLS above sock
	source  io.Reader     // the same for reading
	r       *bufio.Reader // above source; without a buffer while parked
	stream  uint32        // the number of the current stream
	setup   time.Duration // the duration of the handshake, which is at least a round trip
	closed  atomic.Bool
	onClose func()

	secure, sealable    bool // the hop has TLS; its peer knows seals
	sealedIn, sealedOut bool // the direction has left the hop's TLS
	detached            bool // a relay keeps the connection after the stream's handler has returned

	id        connID    // at the opening end: the server's name for the connection
	idleSince time.Time // in a pool
}

// Plain reports whether the connection lacks TLS.
func (c *Conn) Plain() bool { return !c.secure }

// splitRecords puts [records] below the hop's TLS. The peer must be waiting for this end, so that no record is under way.
func (c *Conn) splitRecords() (err error) {
	if c.secure {
		c.sock.records.in, err = newIntake(c.sock.tcp, uintptr(len(buffer{})-headroom))
	}
	return c.broken(err)
}

// number returns the stream's number in one direction. The ends of a sealed stream share no count.
func (c *Conn) number(sealed bool) uint32 {
	if sealed {
		return 0
	}
	return c.stream
}

// RemoteAddr returns the peer's address.
func (c *Conn) RemoteAddr() net.Addr { return c.sock.RemoteAddr() }

// OnClose sets a function that Close calls once. Set it before a Pool or a Server gets the connection.
func (c *Conn) OnClose(f func()) { c.onClose = f }

// Close closes the connection without blocking. The peer takes an unfinished stream as reset.
func (c *Conn) Close() error {
	if c.closed.Swap(true) {
		return nil
	}
	if c.onClose != nil {
		defer c.onClose()
	}
	return c.sock.Close()
}

func (c *Conn) abort() { c.Close() }

// broken closes the connection if err is not nil. Only a fin chunk ends a stream cleanly, so it never returns io.EOF.
func (c *Conn) broken(err error) error {
	if err == nil {
		return nil
	}
	c.Close()
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("tunnel connection with %s: %w", c.RemoteAddr(), err)
}

func (c *Conn) unexpected(k kind) error {
	return c.broken(fmt.Errorf("%w: a chunk of kind %d is out of turn", ErrProtocol, k))
}

func (c *Conn) appendHead(b []byte, k kind, length int) []byte {
	return le.AppendUint32(le.AppendUint32(b, uint32(k)|uint32(length)<<8), c.number(c.sealedOut))
}

// write sends encoded chunks.
func (c *Conn) write(b []byte) error {
	if len(b) > tlsRecord && !c.Plain() {
		return c.broken(c.sock.gather(c.top, b))
	}
	_, err := c.top.Write(b)
	return c.broken(err)
}

// send sends one chunk whose payload consists of parts.
func (c *Conn) send(k kind, parts ...[]byte) error {
	length := 0
	for _, part := range parts {
		length += len(part)
	}
	b := c.appendHead(make([]byte, 0, headSize+length), k, length)
	for _, part := range parts {
		b = append(b, part...)
	}
	return c.write(b)
}

// readHead reads and checks the header of the next chunk.
func (c *Conn) readHead() (k kind, length int, err error) {
	b, err := c.r.Peek(headSize)
	if err != nil {
		return 0, 0, c.broken(err)
	}
	k, length, stream := kind(b[0]), int(le.Uint32(b)>>8), le.Uint32(b[4:])
	if stream != c.number(c.sealedIn) || k > kindSealed || length < payloadSizes[k].least || length > payloadSizes[k].most {
		return 0, 0, c.broken(fmt.Errorf("%w: kind %d with %d bytes for stream %d during stream %d", ErrProtocol, k, length, stream, c.stream))
	}
	_, err = c.r.Discard(headSize)
	return k, length, err
}

func (c *Conn) readFull(b []byte) error {
	_, err := io.ReadFull(c.r, b)
	return c.broken(err)
}

// receive reads a whole chunk, which must not be data.
func (c *Conn) receive() (kind, []byte, error) {
	k, length, err := c.readHead()
	if err != nil {
		return 0, nil, err
	}
	if k == kindData {
		return 0, nil, c.unexpected(k)
	}
	payload := make([]byte, length)
	return k, payload, c.readFull(payload)
}

// expect reads a chunk of the given kind.
func (c *Conn) expect(want kind) ([]byte, error) {
	k, payload, err := c.receive()
	if err == nil && k != want {
		err = c.unexpected(k)
	}
	return payload, err
}
