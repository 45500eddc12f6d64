//go:build linux && !portable

package relay

import (
	"io"
	"sync"
	"syscall"
)

const (
	bufferSize = 32 << 10
	// bulkFrom is the size of a read that predicts more.
	bulkFrom = 16 << 10
)

var buffers = sync.Pool{New: func() any { return new([bufferSize]byte) }}

// load is the bytes of one read on their way: in a pipe, or else in a buffer. An empty load holds neither.
type load struct {
	pipe       *pipe
	buffer     *[bufferSize]byte
	size, sent int
	bulk       bool // the last read was large
}

func (l *load) empty() bool { return l.size == 0 }

// fill reads at most the given number of bytes into an empty load. The load stays empty after any error.
func (l *load) fill(fd uintptr, most int) (err error) {
	if l.size, err = l.read(fd, most); l.size > 0 {
		l.bulk = l.size >= bulkFrom
		return nil
	}
	l.release()
	if err == nil {
		return io.EOF
	}
	return err
}

func (l *load) read(fd uintptr, most int) (int, error) {
	if l.bulk {
		if l.pipe = pipes.get(); l.pipe != nil {
			if n, err := l.pipe.fill(fd, most); n > 0 || err != nil && err != syscall.EAGAIN && err != syscall.EINTR {
				return n, err
			}
			l.release() // splice also stops at urgent data, so a read must decide
		}
	}
	l.buffer = buffers.Get().(*[bufferSize]byte)
	return receive(fd, l.buffer[:min(bufferSize, most)])
}

// drain writes as much as the socket takes. The flags apply only to a buffer.
func (l *load) drain(fd uintptr, flags int) (n int, err error) {
	if l.pipe != nil {
		n, err = l.pipe.drain(fd)
	} else {
		n, err = send(fd, l.buffer[l.sent:l.size], flags)
	}
	if l.sent += n; l.sent == l.size {
		l.release()
	}
	return n, err
}

func (l *load) release() {
	if l.pipe != nil {
		pipes.put(l.pipe)
	} else if l.buffer != nil {
		buffers.Put(l.buffer)
	}
	*l = load{bulk: l.bulk}
}
