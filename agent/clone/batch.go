package clone

import (
	"bufio"
	"net"
	"sync"
)

// batchConn lies below TLS, which would otherwise make a system call for each record of 16 KiB.
type batchConn struct {
	net.Conn
	in *bufio.Reader

	mu       sync.Mutex // TLS also writes while it reads
	gathers  bool
	gathered []byte
}

func newBatchConn(conn net.Conn) *batchConn {
	return &batchConn{Conn: conn, in: bufio.NewReaderSize(conn, maxBlock)}
}

func (c *batchConn) Read(p []byte) (int, error) { return c.in.Read(p) }

func (c *batchConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.gathers {
		return c.Conn.Write(p)
	}
	c.gathered = append(c.gathered, p...)
	return len(p), nil
}

// gather keeps all writes until flush.
func (c *batchConn) gather() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gathers = true
}

func (c *batchConn) flush() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, err := c.Conn.Write(c.gathered)
	c.gathers, c.gathered = false, c.gathered[:0]
	return err
}
