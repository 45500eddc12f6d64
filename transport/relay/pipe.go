//go:build linux && !portable

package relay

import (
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	pipeSize = maxPortion
	// maxPipes is a quarter of the kernel's default quota for an unprivileged user.
	maxPipes = 16
	// pipeLife is the time between two sweeps, which close the unused pipes.
	pipeLife = time.Second
)

// pipe carries bytes between two sockets inside the kernel.
type pipe struct {
	fds  [2]int
	held int // bytes
}

func splice(to, from uintptr, most int) (int, error) {
	return result(unix.RawSyscall6(unix.SYS_SPLICE, from, 0, to, 0, uintptr(most), unix.SPLICE_F_NONBLOCK))
}

// fill moves bytes from a socket into the empty pipe.
func (p *pipe) fill(fd uintptr, most int) (n int, err error) {
	p.held, err = splice(uintptr(p.fds[1]), fd, most)
	return p.held, err
}

// drain moves bytes from the pipe into a socket.
func (p *pipe) drain(fd uintptr) (int, error) {
	n, err := splice(fd, uintptr(p.fds[0]), p.held)
	p.held -= n
	return n, err
}

// pipePool lends a pipe for one read and its write. Package net holds a pipe for a connection's life, so that idle
// connections exhaust the user's quota.
type pipePool struct {
	mu       sync.Mutex
	free     []*pipe
	open     int
	refused  bool // the kernel has refused a pipe since the last sweep
	sweeping bool
}

var pipes pipePool

// get returns an empty pipe, or nil.
func (pp *pipePool) get() *pipe {
	pp.mu.Lock()
	defer pp.mu.Unlock()
	if last := len(pp.free) - 1; last >= 0 {
		p := pp.free[last]
		pp.free = pp.free[:last]
		return p
	}
	if pp.open == maxPipes || pp.refused {
		return nil
	}
	p := new(pipe)
	if unix.Pipe2(p.fds[:], unix.O_CLOEXEC|unix.O_NONBLOCK) == nil {
		pp.open++
		if _, err := unix.FcntlInt(uintptr(p.fds[0]), unix.F_SETPIPE_SZ, pipeSize); err == nil {
			return p
		}
		pp.close(p) // a small pipe is slower than a copy
	}
	pp.refused = true
	pp.sweepLater()
	return nil
}

func (pp *pipePool) put(p *pipe) {
	pp.mu.Lock()
	defer pp.mu.Unlock()
	if p.held > 0 { // these bytes must not reach another connection
		pp.close(p)
		return
	}
	pp.free = append(pp.free, p)
	pp.sweepLater()
}

func (pp *pipePool) close(p *pipe) {
	_, _ = unix.Close(p.fds[0]), unix.Close(p.fds[1])
	pp.open--
}

func (pp *pipePool) sweepLater() {
	if pp.sweeping {
		return
	}
	pp.sweeping = true
	time.AfterFunc(pipeLife, func() {
		pp.mu.Lock()
		defer pp.mu.Unlock()
		for _, p := range pp.free {
			pp.close(p)
		}
		pp.free, pp.refused, pp.sweeping = nil, false, false
	})
}
