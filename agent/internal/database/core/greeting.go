package core

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"syscall"
)

const (
	protocolVersion = 10  // first byte of a greeting
	maxGreeting     = 512 // bytes that are kept; a greeting has a hundred or so
	// replicationPrefix precedes the version of MariaDB 10, for old replicas.
	replicationPrefix = "5.5.5-"
)

// greeting is what a server says first.
type greeting struct {
	version  string
	tls      bool // the server offers TLS
	scramble []byte
}

// parseGreeting reads the first packet of a connection, with its header. ok is false for an incomplete packet, and for an
// error in place of a greeting.
func parseGreeting(p []byte) (g greeting, ok bool) {
	if len(p) <= packetHeader || p[packetHeader] != protocolVersion {
		return g, false
	}
	// After the version: connection id 4, scramble 8, filler 1, capabilities 2, other fields 16, scramble 12.
	version, rest, _ := bytes.Cut(p[packetHeader+1:], []byte{0})
	if len(rest) < 43 {
		return g, false
	}
	return greeting{
		version:  strings.TrimPrefix(string(version), replicationPrefix),
		tls:      binary.LittleEndian.Uint16(rest[13:])&capabilityTLS != 0,
		scramble: slices.Concat(rest[4:12], rest[31:43]),
	}, true
}

// greetedConn reports the greeting that the driver reads from a connection.
type greetedConn struct {
	net.Conn
	tell func(greeting) // nil once it was called, or never will be
	read []byte
}

func (c *greetedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.tell == nil {
		return n, err
	}
	c.read = append(c.read, p[:n]...)
	g, ok := parseGreeting(c.read)
	if ok {
		c.tell(g)
	}
	if ok || len(c.read) >= maxGreeting {
		c.tell, c.read = nil, nil
	}
	return n, err
}

// SyscallConn lets the driver see that a pooled connection was closed.
func (c *greetedConn) SyscallConn() (syscall.RawConn, error) {
	raw, ok := c.Conn.(syscall.Conn)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return raw.SyscallConn()
}

// Greets opens a connection and waits for the first byte of the greeting, which even a full server sends. The kernel
// accepts connections for a stopped process, but no greeting follows.
func (s *Server) Greets(ctx context.Context) error {
	network, address := "tcp", s.Cfg.Address
	if s.Cfg.Socket != "" {
		network, address = "unix", s.Cfg.Socket
	}
	conn, err := dialLocal(ctx, network, address)
	if err != nil {
		return fmt.Errorf("greeting of %s: %w", s.Cfg.Address, err)
	}
	defer conn.Close()
	if deadline, ok := ctx.Deadline(); ok {
		if err := conn.SetReadDeadline(deadline); err != nil {
			return fmt.Errorf("greeting of %s: %w", s.Cfg.Address, err)
		}
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	if _, err := io.ReadFull(conn, make([]byte, 1)); err != nil {
		return fmt.Errorf("greeting of %s: %w", s.Cfg.Address, err)
	}
	return nil
}
