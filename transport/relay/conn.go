package relay

import (
	"io"
	"syscall"
	"time"
)

// probeEvery is the silence before each keep-alive probe.
const probeEvery = 15 * time.Second

// Conn is a TCP connection, such as a *net.TCPConn. A relay uses its descriptor, and bypasses its Read and Write.
type Conn interface {
	io.ReadWriteCloser
	CloseWrite() error
	syscall.Conn
	SetLinger(seconds int) error
}

// Reset closes c. The peer of a TCP connection sees an error instead of a clean end.
func Reset(c io.Closer) {
	if c, ok := c.(Conn); ok {
		Unfinished(c)
	}
	_ = c.Close()
}

// Unfinished makes every close of c a reset, until [Finished]. Otherwise the kernel sends a FIN when this process
// dies, and the peer takes a part of the stream for the whole.
func Unfinished(c Conn) { _ = c.SetLinger(0) } // fails only on a closed connection

// Finished lets c close cleanly again. The caller has written its last byte.
func Finished(c Conn) { _ = c.SetLinger(-1) }
