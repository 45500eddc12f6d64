package dbclient

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"time"
)

// Config describes a login. Database and Dial are optional.
type Config struct {
	Addr, User, Password, Database string
	// Dial makes the TCP connection; nil: from this program's network namespace.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

// ErrClosed is returned for a statement on a closed connection.
var ErrClosed = errors.New("the connection is closed")

// Conn is one session. It is for one goroutine at a time.
type Conn struct {
	conn net.Conn
	r    *bufio.Reader
	dead bool

	mariaDB bool
}

const (
	capLongPassword = 1 << 0
	capWithDatabase = 1 << 3
	capProtocol41   = 1 << 9
	capTransactions = 1 << 13
	capSecure       = 1 << 15
	capPluginAuth   = 1 << 19
	capSessionTrack = 1 << 23

	plugin   = "mysql_native_password"
	utf8mb4  = 45
	comQuit  = 0x01
	comQuery = 0x03
	saltSize = 20
)

// Dial connects and logs in, within ctx.
func Dial(ctx context.Context, cfg Config) (_ *Conn, err error) {
	dial := cfg.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, "tcp", cfg.Addr)
	if err != nil {
		return nil, fmt.Errorf("dial: %w", err)
	}
	c := &Conn{conn: conn, r: bufio.NewReader(conn)}
	defer func() {
		if err != nil {
			c.Close()
		}
	}()
	defer c.bound(ctx)()
	if err := c.login(cfg); err != nil {
		return nil, fmt.Errorf("log in: %w", err)
	}
	return c, nil
}

// bound fails all I/O when ctx ends.
func (c *Conn) bound(ctx context.Context) (done func()) {
	stop := context.AfterFunc(ctx, func() { _ = c.conn.SetDeadline(time.Unix(1, 0)) })
	return func() { stop() }
}

func (c *Conn) login(cfg Config) error {
	p, seq, err := readPacket(c.r)
	if err != nil {
		return err
	}
	salt, caps, err := parseGreeting(p)
	if err != nil {
		return err
	}
	version, _, _ := bytes.Cut(p, []byte{0})
	c.mariaDB = bytes.Contains(version, []byte("MariaDB"))
	if caps&capSessionTrack == 0 {
		return errors.New("the server tracks no sessions: the GTIDs of writes would be unknown")
	}
	want := uint32(capLongPassword | capProtocol41 | capTransactions | capSecure | capPluginAuth | capSessionTrack)
	if cfg.Database != "" {
		want |= capWithDatabase
	}
	b := []byte{byte(want), byte(want >> 8), byte(want >> 16), byte(want >> 24), 0, 0, 0, 1, utf8mb4}
	b = append(b, make([]byte, 23)...)
	b = append(append(b, cfg.User...), 0)
	auth := scramble(salt, cfg.Password)
	b = append(append(b, byte(len(auth))), auth...)
	if cfg.Database != "" {
		b = append(append(b, cfg.Database...), 0)
	}
	b = append(append(b, plugin...), 0)
	if _, err := c.conn.Write(appendPacket(nil, seq+1, b)); err != nil {
		return err
	}
	return c.authenticate(cfg.Password, salt)
}

func parseGreeting(p []byte) (salt []byte, caps uint32, err error) {
	if len(p) > 0 && p[0] == headERR {
		return nil, 0, parseERR(p)
	}
	c := cursor{p: p}
	if version := c.uint(1); c.err == nil && version != 10 {
		return nil, 0, fmt.Errorf("%w: protocol version %d", ErrMalformed, version)
	}
	c.zeroed()
	c.take(4) // the connection's id
	salt = append(salt, c.take(8)...)
	c.take(1)
	low := c.uint(2)
	c.take(3) // collation, status
	caps = uint32(low | c.uint(2)<<16)
	c.take(11) // length of the salt, reserved
	salt = append(salt, c.take(saltSize-8)...)
	return salt, caps, c.err
}

func parseAnswer(p []byte) (OK, error) {
	if len(p) > 0 && p[0] == headERR {
		return OK{}, parseERR(p)
	}
	return parseOK(p)
}

// TrackCommits makes the OK of each later commit carry its GTID.
func (c *Conn) TrackCommits(ctx context.Context) error {
	set := "SET SESSION session_track_gtids=OWN_GTID"
	if c.mariaDB {
		set = "SET SESSION session_track_system_variables='last_gtid'"
	}
	_, err := c.Exec(ctx, set)
	return err
}

// Exec sends one statement without a result set, once. After an *[Error] the session can continue. After any other error the outcome is
// unknown, and the connection is closed.
func (c *Conn) Exec(ctx context.Context, sql string) (OK, error) {
	if c.dead {
		return OK{}, ErrClosed
	}
	ok, err := c.exec(ctx, sql)
	if _, answered := errors.AsType[*Error](err); err != nil && !answered {
		c.Close()
	}
	return ok, err
}

func (c *Conn) exec(ctx context.Context, sql string) (OK, error) {
	defer c.bound(ctx)()
	if err := ctx.Err(); err != nil {
		return OK{}, err
	}
	if _, err := c.conn.Write(appendPacket(nil, 0, append([]byte{comQuery}, sql...))); err != nil {
		return OK{}, err
	}
	p, _, err := readPacket(c.r)
	if err != nil {
		return OK{}, err
	}
	return parseAnswer(p)
}

// Close ends the session. It waits for nothing.
func (c *Conn) Close() {
	if c.dead {
		return
	}
	c.dead = true
	_ = c.conn.SetDeadline(time.Now().Add(100 * time.Millisecond))
	_, _ = c.conn.Write(appendPacket(nil, 0, []byte{comQuit})) // a courtesy: the end of the connection says the same
	_ = c.conn.Close()                                         // nothing of it is wanted any more
}
