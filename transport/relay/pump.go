package relay

import (
	"io"
	"sync/atomic"
	"syscall"
	"time"
)

// bulkFrom is the size of a read that predicts more: one TLS record, less a header.
const bulkFrom = 15 << 10

// end is one side of a relay.
type end struct {
	Conn
	socket *socket // nil unless Conn is a TCP connection
}

// pump moves one direction of a relay.
type pump struct {
	Flow
	pair     *pair
	from, to end
	active   atomic.Int64 // time of the last progress, by now
	bulk     bool
	greeted  bool // the first read is done

	load       // of the last read
	n    int   // its size
	err  error // its error
}

func (p *pump) run() {
	try := p.tryRead
	for p.err == nil {
		p.n = 0
		if p.from.socket == nil {
			p.readConn()
		} else if err := p.from.socket.raw.Read(try); err != nil {
			p.err = err
		}
		p.bulk = p.n >= bulkFrom
		err := p.write()
		p.release()
		if err != nil {
			p.pair.ended(err)
			return
		}
	}
	var err error
	switch {
	case p.err != io.EOF:
		p.pair.abort(p.err)
	case p.to.socket == nil || !p.pair.halfClosed(): // otherwise Close sends the FIN
		err = p.to.CloseWrite()
	}
	p.pair.ended(err)
}

// tryRead keeps a pipe or a buffer only if the socket has something to report.
func (p *pump) tryRead(fd uintptr) bool {
	most := p.Limit.portion()
	if p.bulk && p.to.socket != nil {
		if p.pipe = pipes.get(); p.pipe != nil {
			if p.n, p.err = p.pipe.fill(fd, most); p.n > 0 || p.err != nil && p.err != syscall.EAGAIN && p.err != syscall.EINTR {
				return true
			}
			p.release() // splice also stops at urgent data, so a read must decide
		}
	}
	p.bytes = getBuffer(p.bulk)
	room := p.bytes[:min(len(p.bytes), most)]
	if p.n, p.err = p.from.socket.receive(fd, room); p.err == syscall.EAGAIN {
		p.release()
		return false
	}
	if !p.greeted && p.err == nil && p.n < len(room) {
		p.lookAhead(fd, room[p.n:])
	}
	p.greeted = true
	return true
}

// lookAhead reads again, because a first message is often the last. The message and the FIN then share a packet.
func (p *pump) lookAhead(fd uintptr, room []byte) {
	n, err := p.from.socket.receive(fd, room)
	if err != syscall.EAGAIN {
		p.n, p.err = p.n+n, err
	}
	if err == io.EOF {
		p.flags = syscall.MSG_MORE
	}
}

func (p *pump) readConn() {
	if c, ok := p.from.Conn.(interface{ WaitRead() error }); ok {
		if p.err = c.WaitRead(); p.err != nil {
			return
		}
	}
	p.bytes = getBuffer(p.bulk)
	p.n, p.err = p.from.Read(p.bytes[:min(len(p.bytes), p.Limit.portion())])
}

// write delivers the last read.
func (p *pump) write() (err error) {
	p.pace()
	for sent := 0; sent < p.n && err == nil; {
		var n int
		switch {
		case p.to.socket == nil:
			n, err = p.to.Write(p.bytes[sent:p.n])
		case p.pipe == nil:
			n, err = p.to.socket.writeSome(load{bytes: p.bytes[sent:p.n], flags: p.flags})
		default:
			n, err = p.to.socket.writeSome(p.load)
		}
		sent += n
		p.active.Store(int64(now()))
		if p.Bytes != nil {
			p.Bytes.Add(int64(n))
		}
	}
	return err
}

// pace waits for the limiter. The wait does not count as silence.
func (p *pump) pace() {
	at := now()
	due := at
	if p.n > 0 {
		due = p.Limit.reserve(p.n, at)
	}
	p.active.Store(int64(due))
	if due > at {
		p.pair.sleep(due - at)
	}
}

func (p *pump) release() {
	if p.pipe != nil {
		pipes.put(p.pipe)
	} else if p.bytes != nil {
		putBuffer(p.bytes)
	}
	p.load = load{}
}

func (p *pump) silence() time.Duration { return now() - time.Duration(p.active.Load()) }
