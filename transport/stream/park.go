package stream

import (
	"bufio"
	"errors"
	"net"
	"os"
	"time"
)

// errSilent interrupts a direction between two chunks. The direction parks, and its function is called again later.
var errSilent = errors.New("the direction is silent")

// parking says when a silent direction gives up its goroutine. The zero value never parks.
type parking struct {
	from  time.Time // silence counts only from here
	after time.Duration
}

// parkAfter is the silence after which a mature stream parks.
const parkAfter = 2 * time.Second

// allowParking spares young streams, because a parked stream's connection does not return to its pool.
func (s *Stream) allowParking() {
	if s.parking.after == 0 {
		s.parking = parking{time.Now().Add(matureAfter), parkAfter}
	}
}

// await runs a read of conn that is safe to interrupt. It returns errSilent if the direction should park.
func (p parking) await(conn net.Conn, read func() error) error {
	if p.after == 0 {
		return read()
	}
	now := time.Now()
	conn.SetReadDeadline(now.Add(max(p.from.Sub(now), 0) + p.after))
	err := read()
	conn.SetReadDeadline(time.Time{})
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return errSilent
	}
	return err
}

// readHead may return errSilent. The part of a header that has arrived stays in the reader.
func (s *Stream) readHead() (kind, int, error) {
	c := s.conn
	if c.r.Size() == 0 {
		c.r = bufio.NewReaderSize(c.source, readAhead)
	}
	var err error
	if c.r.Buffered() < headSize {
		err = s.parking.await(c.sock, func() error { _, err := c.r.Peek(headSize); return err })
	}
	switch {
	case err == nil:
		return c.readHead()
	case err != errSilent:
		err = c.broken(err)
	case c.r.Buffered() == 0:
		*c.r = bufio.Reader{}
	}
	return 0, 0, err
}
