//go:build linux && !portable

package relay

import (
	"io"
	"time"

	"golang.org/x/sys/unix"
)

const (
	sideEvents = unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLRDHUP | unix.EPOLLPRI | unix.EPOLLET
	broken     = unix.EPOLLHUP | unix.EPOLLERR
	// marks are the events after which a short read proves nothing. A read stops at a FIN, an error and urgent data.
	marks = unix.EPOLLRDHUP | unix.EPOLLPRI | broken
)

// side is one socket of a relay. Epoll reports only changes, so the side remembers what the socket can do.
type side struct {
	pair  *pair
	fd    descriptor
	watch watch
	resets

	readable, writable bool
	marked             bool // see marks
	gone               bool // the peer has reset the connection, or has stopped answering
	lateAcks           bool // until the first answer; see DialTCP
}

func (s *side) adopt(c Conn) (err error) {
	if dialed, ok := c.(*socket); ok {
		s.lateAcks = dialed.lateAcks
	}
	s.fd, err = adopt(c)
	return err
}

func (s *side) ready(events uint32) {
	s.pair.locked(func(p *pair) {
		s.marked = s.marked || events&marks != 0
		s.readable = s.readable || events&(unix.EPOLLIN|marks) != 0
		s.writable = s.writable || events&(unix.EPOLLOUT|broken) != 0
		failed := events&unix.EPOLLERR != 0
		if p.dialing != nil && s == &p.target {
			p.dialed(failed)
		}
		p.advance()
		if failed && !s.gone && !p.closed { // no read has met the error
			s.gone = true
			p.timer.Reset(min(p.firstCheck(), lastWords))
		}
	})
}

// pump moves one direction of a relay. Its pair's lock guards it, and no method blocks.
type pump struct {
	Flow
	from, to *side
	load
	end   error // what follows the load: io.EOF, or the error of a read
	paced bool  // the load waits for the limiter
	over  bool
}

// turn does at most one read and its writes, so that a bulk relay cannot starve its poller's other relays.
func (p *pump) turn() {
	pair := p.from.pair
	if p.over || pair.closed {
		return
	}
	if p.empty() && p.end == nil && p.from.readable {
		p.read()
	}
	switch err := p.write(); {
	case err != nil:
		pair.ended(p, err)
	case !p.empty():
	case p.end == io.EOF:
		p.to.fd.finished()
		if pair.running > 1 || pair.err != nil { // otherwise the close sends the FIN
			err = p.to.fd.closeWrite()
		}
		pair.ended(p, err)
	case p.end != nil:
		pair.close(p.end)
	case p.from.readable: // epoll repeats the event, if there is more to read
		p.from.readable = false
		if err := p.from.watch.control(unix.EPOLL_CTL_MOD, p.from.fd, sideEvents); err != nil {
			pair.close(err)
		}
	}
}

// abandoned reports whether the source is gone, and the other peer has received all of its bytes.
func (p *pump) abandoned() bool { return p.from.gone && p.over && p.to.fd.unacknowledged() == 0 }

func (p *pump) read() {
	fd, most := uintptr(p.from.fd), p.Limit.portion()
	err := p.fill(fd, most)
	if room := min(most, bufferSize); p.buffer != nil && p.size < room {
		err = unix.EAGAIN
		if p.from.marked { // the last bytes and their FIN can then share a packet
			var n int
			if n, err = receive(fd, p.buffer[p.size:room]); n == 0 && err == nil {
				err = io.EOF
			}
			p.size += n
		}
	}
	if err == unix.EAGAIN {
		p.from.readable = false
	} else {
		p.end = p.from.afterRead(err)
	}
	if p.empty() {
		return
	}
	if p.from.lateAcks && p.end == nil { // after a whole answer, the relay's FIN carries the ACK
		p.from.lateAcks = false
		p.from.fd.quickAck(1)
	}
	p.pace()
}

// pace holds the load until the limiter allows it. The wait does not count as silence.
func (p *pump) pace() {
	at, pair := now(), p.from.pair
	due := p.Limit.reserve(p.size, at)
	pair.active = max(pair.active, due)
	if p.paced = due > at; p.paced {
		time.AfterFunc(due-at, func() { pair.locked(p.resume) })
	}
}

func (p *pump) resume(*pair) {
	p.paced = false
	p.turn()
}

func (p *pump) write() error {
	flags := 0
	if p.end == io.EOF {
		flags = unix.MSG_MORE
	}
	for !p.empty() && !p.paced && p.to.writable {
		n, err := p.drain(uintptr(p.to.fd), flags)
		if err == unix.EAGAIN {
			p.to.writable = false
			break
		} else if err != nil {
			p.to.afterWrite(err)
			return err
		}
		p.to.pair.moved()
		if p.Bytes != nil {
			p.Bytes.Add(int64(n))
		}
	}
	return nil
}
