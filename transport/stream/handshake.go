package stream

import (
	"bufio"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/zerokeeper/zero/transport/resolve"
)

const (
	// Magic starts the handshake.
	Magic = "\x00ZS1"
	// ALPN is the protocol name of a pooled connection inside TLS.
	ALPN = "zero-stream"
	// ALPNSeal is ALPN for an end that knows seals. An acceptor lists this name first.
	ALPNSeal = "zero-stream/2"

	handshakeTimeout = 5 * time.Second
	// dialTimeout covers six round trips on a line whose queue is full.
	dialTimeout = 12 * time.Second
	nonceSize   = 16
)

// keepAlive finds a vanished peer in 150 s. It probes a live peer seldom, because a client's line may be metered.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 50 * time.Second, Interval: 10 * time.Second, Count: 10}

// Dial connects to addr and authenticates both ends by key. The acceptor finds the key from hello.
// A nil cfg makes a plain connection. Otherwise Dial offers ALPNSeal and ALPN before the protocols of cfg.
// The key may be empty only inside TLS, where certificates then identify the ends.
func Dial(ctx context.Context, addr string, cfg *tls.Config, hello, key []byte) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	tcp, err := resolve.Dialer{Proves: true}.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return Over(ctx, tcp.(*net.TCPConn), cfg, hello, key)
}

// Over is Dial on a connection that already leads to the acceptor. It closes tcp on failure.
func Over(ctx context.Context, tcp *net.TCPConn, cfg *tls.Config, hello, key []byte) (*Conn, error) {
	if len(hello) > MaxHeader {
		tcp.Close()
		return nil, fmt.Errorf("a hello of %d bytes exceeds the limit of %d", len(hello), MaxHeader)
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn := Socket(tcp)
	if cfg != nil {
		cfg = cfg.Clone()
		cfg.NextProtos = append([]string{ALPNSeal, ALPN}, cfg.NextProtos...)
		cfg.DynamicRecordSizingDisabled = true
		conn = tls.Client(conn, cfg)
	}
	return handshake(ctx, conn, func(c *Conn) error { return c.greet(hello, key) })
}

// Accept answers Dial on a Socket, or on a TLS connection above a Socket. It closes conn on failure.
// The hello that keyOf sees is proven only once Accept succeeds.
func Accept(conn net.Conn, keyOf func(hello []byte) (key []byte, err error)) (*Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), handshakeTimeout)
	defer cancel()
	return handshake(ctx, conn, func(c *Conn) error { return c.challenge(keyOf) })
}

func handshake(ctx context.Context, conn net.Conn, exchange func(*Conn) error) (*Conn, error) {
	below := conn
	session, secure := conn.(*tls.Conn)
	if secure {
		below = session.NetConn()
	}
	sock, ok := below.(*socket)
	if !ok {
		below.Close()
		return nil, fmt.Errorf("a pooled connection needs a stream.Socket, not a %T", below)
	}
	c := &Conn{sock: sock, top: conn, source: conn, secure: secure, r: bufio.NewReaderSize(conn, readAhead)}
	if err := sock.tcp.SetKeepAliveConfig(keepAlive); err != nil {
		return nil, c.broken(err)
	}
	began := time.Now()
	if err := c.within(ctx, func() error { return exchange(c) }); err != nil {
		return nil, c.broken(fmt.Errorf("handshake: %w", err))
	}
	c.setup = time.Since(began)
	c.sealable = secure && session.ConnectionState().NegotiatedProtocol == ALPNSeal
	return c, nil
}

// within runs exchange, and closes the connection if ctx ends first.
func (c *Conn) within(ctx context.Context, exchange func() error) error {
	stop := context.AfterFunc(ctx, c.abort)
	err := exchange()
	if !stop() {
		c.Close()
		return fmt.Errorf("no answer: %w", context.Cause(ctx))
	}
	return err
}

func (c *Conn) greet(hello, key []byte) error {
	said := append(le.AppendUint16(append([]byte(Magic), nonce()...), uint16(len(hello))), hello...)
	if _, err := c.top.Write(said); err != nil {
		return err
	}
	said, err := c.hear(said, nonceSize)
	if err != nil {
		return err
	}
	if err := c.verify("acceptor", key, said); err != nil {
		return err
	}
	_, err = c.top.Write(c.proof("dialler", key, said))
	return err
}

func (c *Conn) challenge(keyOf func([]byte) ([]byte, error)) error {
	const fixed = len(Magic) + nonceSize + 2
	said, err := c.hear(nil, fixed)
	if err != nil {
		return err
	}
	length := int(le.Uint16(said[fixed-2:]))
	if string(said[:len(Magic)]) != Magic || length > MaxHeader {
		return ErrProtocol
	}
	if said, err = c.hear(said, length); err != nil {
		return err
	}
	key, err := keyOf(said[fixed:])
	if err != nil {
		return err
	}
	own := nonce()
	said = append(said, own...)
	if _, err := c.top.Write(append(own, c.proof("acceptor", key, said)...)); err != nil {
		return err
	}
	return c.verify("dialler", key, said)
}

// hear appends the peer's next n bytes to said.
func (c *Conn) hear(said []byte, n int) ([]byte, error) {
	said = append(said, make([]byte, n)...)
	_, err := io.ReadFull(c.r, said[len(said)-n:])
	return said, err
}

func (c *Conn) verify(role string, key, said []byte) error {
	proof, err := c.hear(nil, sha256.Size)
	if err == nil && (len(key) == 0 && c.Plain() || !hmac.Equal(proof, c.proof(role, key, said))) {
		return ErrKey
	}
	return err
}

func (c *Conn) proof(role string, key, said []byte) []byte {
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "%s plain=%t %s", role, c.Plain(), said)
	return mac.Sum(nil)
}

func nonce() []byte {
	b := make([]byte, nonceSize)
	rand.Read(b)
	return b
}
