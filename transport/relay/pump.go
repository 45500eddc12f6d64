package relay

import (
	"io"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	bufferSize = 32 << 10
	// bulkFrom is the size of a read that predicts more.
	bulkFrom = 16 << 10
)

var buffers = sync.Pool{New: func() any { return new([bufferSize]byte) }}

// pump moves one direction of a relay.
type pump struct {
	Flow
	pair     *pair       // nil in Copy
	count    func(n int) // only in Copy
	from, to *socket
	active   atomic.Int64 // time of the last progress, by now
	bulk     bool
	greeted  bool // the next read needs no lookAhead

	load       // of the last read
	n    int   // its size
	err  error // its error
}

// Copy moves bytes until the FIN of src, and reports each write to count. It closes nothing and has no timeout.
func Copy(dst, src Conn, count func(n int)) error {
	p := &pump{from: socketOf(src), to: socketOf(dst), count: count, greeted: true}
	if err := p.move(); err != nil || p.err == io.EOF {
		return err
	}
	return p.err
}

// move returns the error of a write, or nil once p.err has ended the reads.
func (p *pump) move() error {
	try := p.tryRead
	for p.err == nil {
		p.n = 0
		if err := p.from.raw.Read(try); err != nil {
			p.err = err
		}
		p.bulk = p.n >= bulkFrom
		err := p.write()
		p.release()
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *pump) run() {
	err := p.move()
	switch {
	case err != nil:
	case p.err != io.EOF:
		p.pair.abort(p.err)
	default:
		if Finished(p.to); !p.pair.halfClosed() { // otherwise Close sends the FIN
			err = p.to.CloseWrite()
		}
	}
	p.pair.ended(err)
}

// tryRead keeps a pipe or a buffer only if the socket has something to report.
func (p *pump) tryRead(fd uintptr) bool {
	most := p.Limit.portion()
	if p.bulk {
		if p.pipe = pipes.get(); p.pipe != nil {
			if p.n, p.err = p.pipe.fill(fd, most); p.n > 0 || p.err != nil && p.err != syscall.EAGAIN && p.err != syscall.EINTR {
				return true
			}
			p.release() // splice also stops at urgent data, so a read must decide
		}
	}
	p.bytes = buffers.Get().(*[bufferSize]byte)[:]
	room := p.bytes[:min(len(p.bytes), most)]
	if p.n, p.err = p.from.receive(fd, room); p.err == syscall.EAGAIN {
		p.release()
		return false
	}
	if !p.greeted && p.err == nil && p.n < len(room) {
		p.lookAhead(fd, room[p.n:])
	}
	if p.greeted = true; p.err == nil { // after a whole answer, the relay's FIN carries the ACK
		p.from.acknowledge(fd)
	}
	return true
}

// lookAhead reads again, because a first answer is often the last. The answer and the FIN then share a packet.
func (p *pump) lookAhead(fd uintptr, room []byte) {
	n, err := p.from.receive(fd, room)
	if err != syscall.EAGAIN {
		p.n, p.err = p.n+n, err
	}
	if err == io.EOF {
		p.flags = syscall.MSG_MORE
	}
}

// write delivers the last read.
func (p *pump) write() (err error) {
	p.pace()
	for sent := 0; sent < p.n && err == nil; {
		rest := p.load
		if rest.pipe == nil {
			rest.bytes = rest.bytes[sent:p.n]
		}
		var n int
		n, err = p.to.writeSome(rest)
		sent += n
		p.active.Store(int64(now()))
		if p.Bytes != nil {
			p.Bytes.Add(int64(n))
		} else if p.count != nil {
			p.count(n)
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
		buffers.Put((*[bufferSize]byte)(p.bytes))
	}
	p.load = load{}
}

func (p *pump) silence() time.Duration { return now() - time.Duration(p.active.Load()) }
