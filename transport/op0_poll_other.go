//go:build !linux

package transport

import (
	"context"
	"errors"
	"net"
)

// errNoPoller leaves each connection with its own goroutine. Nothing calls the other functions of this file then.
var errNoPoller = errors.New("the poller needs Linux")

func newOp0Poller(context.Context, *Server, BatchOps) (*op0Poller, error) {
	return nil, errNoPoller
}

func (p *op0Poller) run() {}

func (p *op0Poller) keep(*serverConn, *net.TCPConn, *polledTLS) (handBack, error) {
	return handBack{}, errNoPoller
}

func readFD(int, []byte) (int, error)  { return 0, errNoPoller }
func writeFD(int, []byte) (int, error) { return 0, errNoPoller }
func hangUp(int) error                 { return errNoPoller }
