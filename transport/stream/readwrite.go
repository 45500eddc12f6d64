package stream

import (
	"errors"
	"io"
	"net"
	"time"
)

var errAbandoned = errors.New("the stream was closed before its end")

// Read reads a stream that Pool.Open returned. It returns io.EOF only after the far end's half-close.
func (s *Stream) Read(b []byte) (n int, err error) {
	s.reading.Lock()
	defer s.reading.Unlock()
	for s.readErr == nil && s.left == 0 {
		s.readErr = s.next()
	}
	if s.readErr == nil {
		n, err = s.conn.r.Read(b[:min(len(b), s.left)])
		s.left -= n
		s.readErr = s.conn.broken(err)
	}
	return n, s.readErr
}

// Write sends b.
func (s *Stream) Write(b []byte) (written int, err error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if s.outEnd != 0 {
		return 0, net.ErrClosed
	}
	buf := buffers.Get().(*buffer)
	defer buffers.Put(buf)
	for written < len(b) {
		n := copy(buf[headroom:headroom+copySize], b[written:])
		if err := s.sendData(buf[:headroom+n]); err != nil {
			return written, err
		}
		written += n
	}
	return written, nil
}

// CloseWrite half-closes the stream.
func (s *Stream) CloseWrite() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if s.outEnd != 0 {
		return net.ErrClosed
	}
	return s.end(nil, io.EOF)
}

// Close releases a stream that is used through Read and Write. It resets the stream unless both directions have ended.
// Close and the calls that it interrupts take a round trip, and at most two seconds.
func (s *Stream) Close() error {
	s.closing.Do(func() {
		timeout := time.AfterFunc(resetGrace, s.conn.abort)
		s.writing.Lock()
		defer s.writing.Unlock()
		if s.outEnd == 0 {
			s.end(nil, errAbandoned)
		}
		s.reading.Lock()
		defer s.reading.Unlock()
		s.readErr = net.ErrClosed
		if !timeout.Stop() {
			s.conn.Close()
		}
		s.release()
	})
	return nil
}
