//go:build !linux

package link

import "net"

// Outside Linux, a dead idle connection is detected only at its next use, and a dead client only
// after its statement.

func CloseWrite(net.Conn) {}

func Unacked(net.Conn) bool { return false }

type PeekResult uint8

const (
	PeekNothing PeekResult = iota
	PeekData
	PeekClosed
)

func PeekSocket(net.Conn) PeekResult { return PeekNothing }

func Quiet(nc net.Conn) bool { return PeekSocket(nc) == PeekNothing }

func Gone(nc net.Conn) bool { return PeekSocket(nc) == PeekClosed }
