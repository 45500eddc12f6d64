package reload

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// socketName is the control socket in the data directory.
	socketName = "reload.sock"
	// maxCallers bounds the connections of the control socket.
	maxCallers = 64
	// answerTimeout is more than a reload takes, and less than systemd waits by default.
	answerTimeout = readyTimeout + 35*time.Second
)

// atSocket calls f with a short path of the control socket. The address of a unix socket holds only 107 bytes.
func atSocket[T any](dir string, f func(path string) (T, error)) (none T, _ error) {
	d, err := os.Open(dir)
	if err != nil {
		return none, err
	}
	defer d.Close()
	return f(fmt.Sprintf("/proc/self/fd/%d/%s", d.Fd(), socketName))
}

func dial(ctx context.Context, dir string) (*peer, error) {
	conn, err := atSocket(dir, func(path string) (net.Conn, error) {
		return (&net.Dialer{Timeout: talkTimeout}).DialContext(ctx, "unix", path)
	})
	if err != nil {
		return nil, err
	}
	return newPeer(conn), nil
}

// nobodyListens tells a socket without a process from a passing failure.
func nobodyListens(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED)
}

// Reload asks the process that has the data directory to hand over, and returns its successor's id.
func Reload(ctx context.Context, dir string) (pid int, err error) {
	holder, err := dial(ctx, dir)
	if nobodyListens(err) {
		return 0, fmt.Errorf("no process takes reloads in %s: start it, restart one of an older release, or correct --data", dir)
	} else if err != nil {
		return 0, fmt.Errorf("reach the process of %s: %w", dir, err)
	}
	defer holder.Close()
	if err := holder.send(message{Say: sayReload}); err != nil {
		return 0, fmt.Errorf("ask for a reload: %w", err)
	}
	answer, err := holder.receive(answerTimeout)
	switch {
	case err != nil:
		return 0, fmt.Errorf("the outcome of the reload is unknown, see the daemon's log: %w", err)
	case answer.Say != sayDone:
		return 0, errors.New(answer.Text)
	}
	return answer.PID, nil
}

// control serves the control socket of the process that has the ports.
type control struct {
	ln      net.Listener
	reloads chan *peer // the receiver answers and closes
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// listenControl needs the directory's lock, so a socket that is there is dead.
func (p *Process) listenControl(ctx context.Context) (net.Listener, error) {
	return p.Listen(controlFile, func() (net.Listener, error) {
		return atSocket(p.dir, func(path string) (net.Listener, error) {
			if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, err
			}
			ln, err := new(net.ListenConfig).Listen(ctx, "unix", path)
			if err != nil {
				return nil, err
			}
			ln.(*net.UnixListener).SetUnlinkOnClose(false) // the path ends with this function
			if err := os.Chmod(path, 0o600); err != nil {
				return nil, errors.Join(err, ln.Close())
			}
			return ln, nil
		})
	})
}

func (p *Process) removeControl() error { return os.Remove(filepath.Join(p.dir, socketName)) }

func serveControl(ln net.Listener, d Daemon) *control {
	ctx, cancel := context.WithCancel(context.Background())
	c, slots := &control{ln: ln, reloads: make(chan *peer), cancel: cancel}, make(chan struct{}, maxCallers)
	c.running.Go(func() {
		wait.Accept(ctx, wait.Backoff{Min: look, Max: time.Second}, ln.Accept, func(conn net.Conn) {
			select {
			case slots <- struct{}{}:
				c.running.Go(func() { c.serve(ctx, newPeer(conn), d); <-slots })
			default:
				_ = conn.Close() // the caller reports it, or tries again
			}
		}, func(err error, first bool) {
			if first {
				d.Log.Warn("cannot accept a request for a reload", "error", err)
			}
		})
	})
	return c
}

func (c *control) serve(ctx context.Context, caller *peer, d Daemon) {
	keep := context.AfterFunc(ctx, func() { _ = caller.Close() })
	switch m, err := caller.receive(talkTimeout); {
	case err != nil:
	case m.Say == sayReload:
		if !keep() {
			return
		}
		select {
		case c.reloads <- caller: // after the reload before it has failed
			return
		case <-ctx.Done():
			_ = caller.send(message{Say: sayFailed, Text: "another reload or a stop came first: try again"}) // the caller may have left
		}
	case m.Say == sayWatch && caller.send(message{Say: sayHolder, PID: os.Getpid()}) == nil:
		if m, err = caller.receive(0); err == nil && m.Say == sayStop {
			d.Stop("the service's first process was told to stop")
			<-ctx.Done()
		}
	}
	keep()
	_ = caller.Close() // nothing is unsent
}

func (c *control) close() {
	_ = c.ln.Close() // a listener has nothing to flush
	c.cancel()
	c.running.Wait()
}

// watch follows the processes that have the ports, until ctx ends or none has them. It tells them to stop once stop is closed.
func watch(ctx context.Context, dir string, stop <-chan struct{}, seen func(pid int)) {
	for ok := true; ok; ok = wait.Sleep(ctx, look) {
		holder, err := dial(ctx, dir)
		if nobodyListens(err) {
			return
		} else if err != nil {
			continue
		}
		attend(ctx, holder, stop, seen)
	}
}

// attend returns when the holder has handed over or ended, or when ctx ends.
func attend(ctx context.Context, holder *peer, stop <-chan struct{}, seen func(pid int)) {
	var reading sync.WaitGroup
	defer reading.Wait()
	defer holder.Close()
	if holder.send(message{Say: sayWatch}) != nil {
		return
	}
	ended := make(chan struct{})
	reading.Go(func() {
		defer close(ended)
		for m, err := holder.receive(0); err == nil; m, err = holder.receive(0) {
			seen(m.PID)
		}
	})
	for {
		select {
		case <-stop:
			stop = nil
			if holder.send(message{Say: sayStop}) != nil {
				return
			}
		case <-ended:
			return
		case <-ctx.Done():
			return
		}
	}
}
