package store

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"io"
	"os"
	"sync"
	"syscall"
)

// part buffers one request's body outside the Go heap. Only the used pages become resident, and the garbage collector
// does not double them.
type part struct {
	mu     sync.Mutex // net/http may read a body after its request has ended
	memory []byte
	size   int64
}

func newPart() (*part, error) {
	memory, err := syscall.Mmap(-1, 0, partSize, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	return &part{memory: memory}, os.NewSyscallError("mmap", err)
}

func (p *part) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.size = 0
	return syscall.Munmap(p.memory)
}

// fill reads up to partSize bytes. Only io.EOF is the end of r: io.ReadFull would hide r's own io.ErrUnexpectedEOF.
func (p *part) fill(r io.Reader) (err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.size = 0; p.size < partSize && err == nil; {
		var n int
		n, err = r.Read(p.memory[p.size:])
		p.size += int64(n)
	}
	if err == io.EOF {
		return nil
	}
	return err
}

func (p *part) ReadAt(b []byte, offset int64) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if offset+int64(len(b)) > p.size {
		return 0, os.ErrClosed
	}
	return copy(b, p.memory[offset:]), nil
}

func (p *part) body() io.Reader { return io.NewSectionReader(p, 0, p.size) }

// md5 lets the server refuse a body that changed in transit.
func (p *part) md5() string {
	sum := md5.Sum(p.memory[:p.size])
	return base64.StdEncoding.EncodeToString(sum[:])
}

// borrowedBody is a request's body in the caller's memory, which saves a copy. After Close, net/http cannot reach that memory.
type borrowedBody struct {
	mu         sync.Mutex
	memory     *bytes.Reader
	from, size int64
	md5        string
}

// lend makes the unread bytes of r a request's body without copying them, and computes their MD5. It leaves r at its end.
func lend(r *bytes.Reader) *borrowedBody {
	l, sum := &borrowedBody{memory: r, from: r.Size() - int64(r.Len())}, md5.New()
	l.size, _ = r.WriteTo(sum) // a hash takes every write
	l.md5 = base64.StdEncoding.EncodeToString(sum.Sum(nil))
	return l
}

func (l *borrowedBody) reader() io.Reader { return io.NewSectionReader(l, l.from, l.size) }

func (l *borrowedBody) ReadAt(b []byte, offset int64) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.memory == nil {
		return 0, os.ErrClosed
	}
	return l.memory.ReadAt(b, offset)
}

func (l *borrowedBody) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.memory = nil
}
