package reload

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"runtime/debug"
	"sync/atomic"
	"syscall"
	"time"
)

// stragglerTimeout bounds the wait for old processes after the last holder's end.
const stragglerTimeout = 30 * time.Second

// signalForwarder keeps a service's first process alive for a supervisor that knows only that process, such as a container's runtime.
// It passes a stop on to the process that has the ports, and ends with that process. Its goroutines end with the program.
type signalForwarder struct {
	dir     string
	signals chan os.Signal

	holder atomic.Int64 // the latest process that had the ports
	code   chan int     // the program's exit code; nil before the first reload
}

func newSignalForwarder(dir string) *signalForwarder {
	s := &signalForwarder{dir: dir, signals: make(chan os.Signal, 2)}
	signal.Notify(s.signals, syscall.SIGTERM, syscall.SIGINT)
	// A handler keeps these from ending the process after the daemon's frame has returned.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2)
	return s
}

// begin follows the successors, which are all children of this process.
func (s *signalForwarder) begin(pid int) {
	s.holder.Store(int64(pid))
	s.code = make(chan int, 3)
	stop, orphaned := make(chan struct{}), make(chan struct{})
	go func() {
		<-s.signals
		close(stop)
		second := <-s.signals
		s.code <- 128 + int(second.(syscall.Signal))
	}()
	go func() {
		defer close(orphaned)
		watch(context.Background(), s.dir, stop, func(pid int) { s.holder.Store(int64(pid)) })
	}()
	go s.reap(orphaned)
}

func (s *signalForwarder) reap(orphaned <-chan struct{}) {
	code := 1
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, 0, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil: // no child is left
			s.code <- code
			return
		case int64(pid) == s.holder.Load():
			code = status.ExitStatus()
			if !status.Exited() {
				code = 1
			}
			go func(code int) {
				<-orphaned
				time.Sleep(stragglerTimeout)
				s.code <- code
			}(code)
		}
	}
}

// End returns the program's exit code, given the daemon's. A signal forwarder first waits for the end of its successors.
func (p *Process) End(code int) int {
	if p.signalForwarder == nil || p.signalForwarder.code == nil {
		return code
	}
	debug.FreeOSMemory()
	return <-p.signalForwarder.code
}
