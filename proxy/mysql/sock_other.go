//go:build !linux

package mysql

import (
	"net"
	"syscall"
)

// Outside Linux, a dead idle connection is detected only at its next use, and a dead client only
// after its statement.

func limitUnacked(_, _ string, _ syscall.RawConn) error { return nil }

func closeWrite(net.Conn) {}

type peekResult uint8

const (
	peekNothing peekResult = iota
	peekData
	peekClosed
)

func peekSocket(net.Conn) peekResult { return peekNothing }

func quiet(nc net.Conn) bool { return peekSocket(nc) == peekNothing }

func gone(nc net.Conn) bool { return peekSocket(nc) == peekClosed }
