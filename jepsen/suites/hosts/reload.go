package hosts

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
)

// barrier is the supervisor's own notification. All earlier ones were heard when it arrives.
const barrier = "BARRIER=1"

// mains follows MAINPID. Each new main process must be a child of the supervisor, or systemd would not see its end either.
type mains struct {
	socket *net.UnixConn
	next   chan int
	passed chan struct{}
	moved  atomic.Bool // the first process of this run is not the main one
}

func newMains(socket *net.UnixConn) *mains {
	return &mains{socket: socket, next: make(chan int, 64), passed: make(chan struct{}, 1)}
}

func (m *mains) hear(message string) {
	if text, found := strings.CutPrefix(message, "MAINPID="); found {
		if pid, err := strconv.Atoi(text); err == nil {
			m.moved.Store(true)
			m.next <- pid
		}
	} else if message == barrier {
		m.passed <- struct{}{}
	}
}

// outwait takes the end of a run's first process, and returns that of its last main process.
func (m *mains) outwait(status syscall.WaitStatus, ended error) (syscall.WaitStatus, error) {
	defer m.moved.Store(false)
	for {
		if _, err := m.socket.WriteTo([]byte(barrier), m.socket.LocalAddr()); err != nil {
			return status, errors.Join(ended, err)
		}
		if <-m.passed; len(m.next) == 0 {
			return status, ended
		}
		pid := <-m.next
		for ended = syscall.EINTR; errors.Is(ended, syscall.EINTR); {
			_, ended = syscall.Wait4(pid, &status, 0, nil)
		}
		if ended == nil && status != 0 {
			ended = fmt.Errorf("process %d has the wait status %#x", pid, status)
		}
	}
}

func reloadSocket(name string) string { return filepath.Join(runDir, name+".reload") }

// serveReloads runs ExecReload for each caller, one at a time.
func (s *service) serveReloads() (stop func(), err error) {
	if len(s.reload) == 0 {
		return func() {}, nil
	}
	if err := os.RemoveAll(reloadSocket(s.name)); err != nil {
		return nil, err
	}
	listener, err := net.Listen("unix", reloadSocket(s.name))
	if err != nil {
		return nil, err
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			said := "ok"
			for _, line := range s.reload {
				if err := s.once(line); err != nil {
					said = err.Error()
					break
				}
			}
			fmt.Fprint(conn, said)
			conn.Close()
		}
	}()
	return func() { listener.Close(); <-done }, nil
}

// reload has a running service reloaded, and waits for the outcome.
func reload(name string) error {
	conn, err := net.Dial("unix", reloadSocket(name))
	if err != nil {
		return fmt.Errorf("it does not run, or has no ExecReload: %w", err)
	}
	defer conn.Close()
	said, err := io.ReadAll(conn)
	if err == nil && string(said) != "ok" {
		err = fmt.Errorf("%s; /var/log/%s.log has more", said, name)
	}
	return err
}
