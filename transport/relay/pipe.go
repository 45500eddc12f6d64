package relay

import (
	"sync"
	"syscall"
	"time"
)

const (
	pipeSize = 1 << 20
	// maxPipes is a quarter of the kernel's default quota for an unprivileged user.
	maxPipes = 16
	// pipeLife is the time between two sweeps, which close the unused pipes.
	pipeLife = time.Second

	setPipeSize    = 1031 // F_SETPIPE_SZ
	spliceNonblock = 2    // SPLICE_F_NONBLOCK
)

// pipe carries bytes between two sockets inside the kernel.
type pipe struct {
	fds  [2]int
	held int // bytes
}

// fill moves bytes from a socket into the empty pipe.
func (p *pipe) fill(fd uintptr, most int) (int, error) {
	n, err := syscall.Splice(int(fd), nil, p.fds[1], nil, most, spliceNonblock)
	p.held = max(int(n), 0)
	return p.held, err
}

// drain moves bytes from the pipe into a socket.
func (p *pipe) drain(fd uintptr) (int, error) {
	n, err := syscall.Splice(p.fds[0], nil, int(fd), nil, p.held, spliceNonblock)
	if err != nil {
		return 0, err
	}
	p.held -= int(n)
	return int(n), nil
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
	if syscall.Pipe2(p.fds[:], syscall.O_CLOEXEC|syscall.O_NONBLOCK) == nil {
		pp.open++
		if _, _, errno := syscall.Syscall(syscall.SYS_FCNTL, uintptr(p.fds[0]), setPipeSize, pipeSize); errno == 0 {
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
	_, _ = syscall.Close(p.fds[0]), syscall.Close(p.fds[1])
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
