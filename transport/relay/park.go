//go:build linux && !portable

package relay

import (
	"net"
	"sync"

	"golang.org/x/sys/unix"
)

// parked is a reader that waits for its socket without a goroutine.
type parked struct {
	sync.Mutex
	resume func() // nil without a reader
	watch  watch
}

// Park calls resume in a new goroutine once c is readable or closed. resume may also come earlier.
// c must be a TCP connection from [Direct], and must be closed through that value. Only one reader may park at a time.
func Park(c net.Conn, resume func()) {
	s := c.(direct).socket
	s.parked.Lock()
	defer s.parked.Unlock()
	var err error
	closed := s.raw.Control(func(fd uintptr) {
		s.parked.watch, err = nextPoller().add(descriptor(fd), unix.EPOLLIN|unix.EPOLLONESHOT, s)
	})
	if closed != nil || err != nil {
		go resume() // the reader meets the close, or waits in its goroutine
		return
	}
	s.parked.resume = resume
}

// ready resumes the parked reader.
func (s *socket) ready(uint32) {
	p := &s.parked
	p.Lock()
	defer p.Unlock()
	if p.resume == nil {
		return
	}
	_ = s.raw.Control(func(fd uintptr) { _ = p.watch.control(unix.EPOLL_CTL_DEL, descriptor(fd), 0) }) // a closed socket has left already
	p.watch.forget()
	go p.resume()
	p.resume = nil
}

// Close also resumes the parked reader, because epoll does not report a close.
func (s *socket) Close() error {
	defer s.ready(0)
	return s.Conn.Close()
}
