package core

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// wake interrupts the wait of one server thread, with a signal whose handler is empty. A server that has no handler for
// that signal gets sigSetXID instead.
func wake(p Process, thread int, signal syscall.Signal) error {
	status, err := os.ReadFile("/proc/" + strconv.Itoa(p.PID) + "/status")
	if err != nil {
		return fmt.Errorf("process %d: %w", p.PID, err)
	}
	if Wakeable(status, signal) != nil {
		signal = sigSetXID
	}
	if err := Wakeable(status, signal); err != nil {
		return fmt.Errorf("process %d: %w", p.PID, err)
	}
	if Closed(p.Gone) { // the PID may have been reused
		return fmt.Errorf("%w: process %d has ended", ErrNoProcess, p.PID)
	}
	if err := signalThread(p.PID, thread, signal); err != nil && !errors.Is(err, syscall.ESRCH) { // ESRCH: the thread has stopped
		return fmt.Errorf("thread %d of process %d: %w", thread, p.PID, err)
	}
	return nil
}

// Wakeable refuses a process that the signal would kill, or that runs in another PID namespace. status is the content
// of /proc/PID/status.
func Wakeable(status []byte, signal syscall.Signal) error {
	field := func(name string) string {
		for line := range bytes.Lines(status) {
			if key, value, ok := strings.Cut(string(line), ":"); ok && key == name {
				return strings.TrimSpace(value)
			}
		}
		return ""
	}
	if spaces := strings.Fields(field("NSpid")); len(spaces) > 1 {
		return errors.New("it runs in a PID namespace of its own")
	}
	caught, err := strconv.ParseUint(field("SigCgt"), 16, 64)
	if err != nil {
		return fmt.Errorf("signals that it handles: %w", err)
	}
	if caught&(1<<(signal-1)) == 0 {
		return fmt.Errorf("it does not handle signal %d", int(signal))
	}
	return nil
}

// Waking says how to interrupt the threads that a statement waits for.
type Waking struct {
	Signal       syscall.Signal
	After, Every time.Duration
	Threads      func(context.Context) ([]Record, error) // with the column TID
}

// ExecWaking is Exec, and interrupts the threads until the server answers.
func (s *Server) ExecWaking(ctx context.Context, c *Session, what, statement string, w Waking) error {
	defer s.KeepWaking(ctx, w)()
	return c.Exec(ctx, what, statement)
}

// KeepWaking interrupts the threads repeatedly, until stop is called. A failure only costs time.
func (s *Server) KeepWaking(ctx context.Context, w Waking) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var waking sync.WaitGroup
	waking.Go(func() {
		for pause := w.After; wait.Sleep(ctx, pause); pause = w.Every {
			if err := s.wakeAll(ctx, w); err != nil {
				if ctx.Err() == nil {
					s.Log.Debug("cannot hurry a thread of the server", "error", err)
				}
				return
			}
		}
	})
	return func() { cancel(); waking.Wait() }
}

func (s *Server) wakeAll(ctx context.Context, w Waking) error {
	threads, err := w.Threads(ctx)
	if err != nil {
		return err
	}
	p, err := s.Attach(ctx, "")
	for _, t := range threads {
		if err == nil {
			err = wake(p, int(t.Uint("TID")), w.Signal)
		}
	}
	return err
}

// ThreadsOf returns a Waking.Threads that runs a query in a session of its own.
func (s *Server) ThreadsOf(query string) func(context.Context) ([]Record, error) {
	return func(ctx context.Context) ([]Record, error) {
		c, err := s.Session(ctx, s.Work)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		return c.Query(ctx, "look for a thread", query)
	}
}
