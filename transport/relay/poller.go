//go:build linux && !portable

package relay

import (
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	maxPollers = 16
	// pollBatch is the most events that a poller takes at once.
	pollBatch = 128
	// pollerLife is how long a poller outlives its last socket.
	pollerLife = 50 * time.Millisecond
)

var (
	pollers    = make([]poller, min(runtime.GOMAXPROCS(0), maxPollers))
	lastPoller atomic.Uint32
)

// nextPoller spreads the relays over the processors.
func nextPoller() *poller { return &pollers[lastPoller.Add(1)%uint32(len(pollers))] }

// watcher takes the epoll events of one socket. ready must not block, and may still be called after forget.
type watcher interface{ ready(events uint32) }

// poller is an epoll instance and its goroutine. Both exist only while the poller has sockets.
type poller struct {
	mu       sync.Mutex
	file     *os.File // the epoll instance, which Go's runtime polls in turn
	fd       int
	watchers map[int32]watcher // by a key of their own, because a descriptor's number is reused at once
	lastKey  int32
	expiry   *time.Timer
}

// watch is a socket's place in a poller.
type watch struct {
	poller *poller
	epoll  int
	key    int32
}

// add reports the events of fd to w. After a success, the caller must call forget.
func (p *poller) add(fd descriptor, events uint32, w watcher) (watch, error) {
	at, err := p.enrol(w)
	if err == nil {
		if err = at.control(unix.EPOLL_CTL_ADD, fd, events); err == nil {
			return at, nil
		}
		at.forget()
	}
	return watch{}, err
}

func (p *poller) enrol(w watcher) (watch, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.file == nil {
		if err := p.open(); err != nil {
			return watch{}, os.NewSyscallError("epoll_create", err)
		}
	}
	for p.lastKey++; p.watchers[p.lastKey] != nil; {
		p.lastKey++
	}
	p.watchers[p.lastKey] = w
	return watch{p, p.fd, p.lastKey}, nil
}

// open needs mu.
func (p *poller) open() (err error) {
	if p.fd, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return err
	}
	_ = unix.SetNonblock(p.fd, true) // SetDeadline reveals a failure
	file := os.NewFile(uintptr(p.fd), "epoll")
	if err := file.SetDeadline(time.Time{}); err != nil { // the runtime does not poll the file
		file.Close()
		return err
	}
	p.file, p.watchers, p.expiry = file, make(map[int32]watcher), time.AfterFunc(pollerLife, p.expire)
	raw, _ := file.SyscallConn() // fails only for a nil file
	go p.run(raw)
	return nil
}

// run returns when expire closes the file. It waits in the runtime between batches, so other goroutines get their turn.
func (p *poller) run(epoll syscall.RawConn) {
	var events [pollBatch]unix.EpollEvent
	_ = epoll.Read(func(fd uintptr) bool {
		for {
			// Without a timeout, the call can neither block nor be interrupted.
			n, _, _ := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, fd, uintptr(unsafe.Pointer(&events)), pollBatch, 0, 0, 0)
			for _, e := range events[:max(int(n), 0)] {
				p.mu.Lock()
				w := p.watchers[e.Fd]
				p.mu.Unlock()
				if w != nil {
					w.ready(e.Events)
				}
			}
			if n != pollBatch {
				return false
			}
			runtime.Gosched()
		}
	})
}

func (p *poller) expire() {
	p.mu.Lock()
	file := p.file
	if file == nil || len(p.watchers) > 0 {
		p.mu.Unlock()
		return
	}
	p.file, p.watchers = nil, nil
	p.mu.Unlock()
	file.Close() // waits for run, which may need mu
}

func (w watch) control(op int, fd descriptor, events uint32) error {
	return os.NewSyscallError("epoll_ctl", unix.EpollCtl(w.epoll, op, int(fd), &unix.EpollEvent{Events: events, Fd: w.key}))
}

// forget ends the events. The kernel drops its own entry when the socket closes. The zero watch does nothing.
func (w watch) forget() {
	if p := w.poller; p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.watchers, w.key)
		if len(p.watchers) == 0 {
			p.expiry.Reset(pollerLife)
		}
	}
}
