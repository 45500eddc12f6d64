package mysql

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/transport/wait"
)

// A stopping semi-sync IO thread logs in to the source to kill its dump thread. A silent source therefore delays STOP
// SLAVE by rpl_semi_sync_slave_kill_conn_timeout, or until the server signals the thread again after 2 s. The agent
// sends that signal earlier, and the thread closes its connection. A live source ends the dump thread at its next
// heartbeat.
//
// Turning rpl_semi_sync_slave_enabled off first does not help (10.11.19): a running IO thread keeps its initial
// setting.
const (
	// killConnSeconds is that timeout, for servers that cannot be signalled. 0 would disable it.
	killConnSeconds = "1"
	// nudgeAfter is the longest that STOP SLAVE IO_THREAD takes with a live source.
	nudgeAfter = 100 * time.Millisecond
	nudgeEvery = 50 * time.Millisecond
	// wakeSignal is the server's thr_client_alarm. Its handler is empty, so the signal only interrupts a wait.
	wakeSignal = unix.SIGUSR1
)

// stopIO stops the IO thread. Call it before STOP SLAVE, which stops the SQL thread first: only a stopping IO thread
// may be interrupted.
func (c *session) stopIO(ctx context.Context) error {
	const what, statement = "stop io thread", "STOP SLAVE IO_THREAD"
	if c.nudge == nil {
		return c.exec(ctx, what, statement)
	}
	stopping, stopped := context.WithCancel(ctx)
	var nudging sync.WaitGroup
	nudging.Go(func() { c.nudge(stopping) })
	err := c.exec(ctx, what, statement)
	stopped()
	nudging.Wait()
	return err
}

// nudge interrupts the stopping IO thread repeatedly until ctx ends.
func (s *Server) nudge(ctx context.Context) {
	for pause := nudgeAfter; wait.Sleep(ctx, pause); pause = nudgeEvery {
		if err := s.nudgeOnce(ctx); err != nil {
			if ctx.Err() == nil { // the stop only takes longer
				s.log.Debug("cannot hurry the IO thread", "error", err)
			}
			return
		}
	}
}

func (s *Server) nudgeOnce(ctx context.Context) error {
	c, err := s.session(ctx, s.work)
	if err != nil {
		return err
	}
	defer c.close()
	threads, err := c.query(ctx, "look for the io thread", "SELECT TID FROM information_schema.PROCESSLIST WHERE COMMAND='Slave_IO'")
	if err != nil {
		return err
	}
	p, err := s.Attach(ctx, "")
	if err != nil {
		return err
	}
	for _, t := range threads {
		if err := wake(p, int(t.uint("TID"))); err != nil {
			return err
		}
	}
	return nil
}

// wake interrupts the wait of one server thread.
func wake(p Process, thread int) error {
	status, err := os.ReadFile("/proc/" + strconv.Itoa(p.PID) + "/status")
	if err != nil {
		return fmt.Errorf("process %d: %w", p.PID, err)
	}
	if err := wakeable(status); err != nil {
		return fmt.Errorf("process %d: %w", p.PID, err)
	}
	if closed(p.Gone) { // the PID may have been reused
		return fmt.Errorf("%w: process %d has ended", ErrNoProcess, p.PID)
	}
	if err := unix.Tgkill(p.PID, thread, wakeSignal); err != nil && !errors.Is(err, unix.ESRCH) { // ESRCH: the thread has stopped
		return fmt.Errorf("thread %d of process %d: %w", thread, p.PID, err)
	}
	return nil
}

// wakeable refuses a process that the signal would kill, or that runs in another PID namespace. status is the content
// of /proc/PID/status.
func wakeable(status []byte) error {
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
	if caught&(1<<(wakeSignal-1)) == 0 {
		return fmt.Errorf("it does not handle signal %d", int(wakeSignal))
	}
	return nil
}
