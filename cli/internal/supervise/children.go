package supervise

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// reaper starts children and collects every exit, also those of orphans such as a dead agent's guard.
// While it runs, nothing else in the process may wait for a child.
type reaper struct {
	mu      sync.Mutex // held from a fork until the child is listed, and from a wait until it is unlisted
	running map[int]*child
}

// child is a process in a process group of its own, so that Ctrl-C in a terminal does not bypass the hand-over.
type child struct {
	reaper *reaper
	pid    int
	began  time.Time
	ended  chan struct{}
	status unix.WaitStatus // once ended is closed

	killedFor atomic.Pointer[string] // the supervisor's first reason to kill it
}

func startReaper() (_ *reaper, stop func(), _ error) {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return nil, nil, fmt.Errorf("become the parent of orphaned processes: %w", err)
	}
	r, exits := &reaper{running: map[int]*child{}}, make(chan os.Signal, 1)
	signal.Notify(exits, syscall.SIGCHLD)
	var loop sync.WaitGroup
	loop.Go(func() {
		for range exits {
			r.collect()
		}
	})
	return r, func() { signal.Stop(exits); close(exits); loop.Wait() }, nil
}

func (r *reaper) collect() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, unix.WNOHANG, nil)
		if pid <= 0 && !errors.Is(err, unix.EINTR) { // all children run, or there is none
			return
		}
		if c := r.running[pid]; c != nil {
			delete(r.running, pid)
			c.status = status
			close(c.ended)
		}
	}
}

// start runs a program that writes to this process's stderr, and dies with this process.
func (r *reaper) start(command ...string) (*child, error) { return r.startWith(os.Stderr, command) }

func (r *reaper) startWith(output *os.File, command []string) (*child, error) {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdout, cmd.Stderr = output, output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	c := &child{reaper: r, pid: cmd.Process.Pid, began: time.Now(), ended: make(chan struct{})}
	r.running[c.pid] = c
	return c, cmd.Process.Release()
}

// run waits for a program, and kills it if ctx ends first.
func (r *reaper) run(ctx context.Context, output *os.File, command ...string) error {
	c, err := r.startWith(output, command)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, c.kill)()
	<-c.ended
	if c.status != 0 {
		return errors.Join(fmt.Errorf("%s ended with %s", filepath.Base(command[0]), c.outcome()), ctx.Err())
	}
	return nil
}

// send signals pid, which is the child's or its group's, unless that number may belong to another process by now.
func (c *child) send(pid int, sig syscall.Signal) {
	c.reaper.mu.Lock()
	defer c.reaper.mu.Unlock()
	if c.runs() {
		_ = unix.Kill(pid, sig) // cannot fail for an own child that is not reaped
	}
}

func (c *child) kill() { c.send(-c.pid, syscall.SIGKILL) }

// killFor is kill with a reason for the record of the child's end.
func (c *child) killFor(why string) {
	c.killedFor.CompareAndSwap(nil, &why)
	c.kill()
}

// terminate sends SIGTERM, and SIGKILL after limit. It returns when the child has ended.
func (c *child) terminate(limit time.Duration) {
	c.send(c.pid, syscall.SIGTERM)
	defer time.AfterFunc(limit, func() { c.killFor("it did not shut down within " + limit.String()) }).Stop()
	<-c.ended
}

// runs is false for a nil child.
func (c *child) runs() bool {
	if c == nil {
		return false
	}
	select {
	case <-c.ended:
		return false
	default:
		return true
	}
}

func (c *child) outcome() string {
	if c.status.Signaled() {
		return unix.SignalName(c.status.Signal())
	}
	return fmt.Sprint("exit code ", c.status.ExitStatus())
}
