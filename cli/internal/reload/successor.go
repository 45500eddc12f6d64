package reload

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// successor is a process that this one has started.
type successor struct {
	*os.Process
	peer    *peer
	imports bool // see message.Imports
}

// spawn starts the program again, with this process's arguments and environment.
// It passes bare descriptors, because package os would make the shared sockets block.
func (p *Process) spawn(o offer) (_ *successor, err error) {
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	files := []uintptr{0, 1, 2, uintptr(pair[1])}
	defer func() {
		for _, fd := range files[firstFile:] {
			_ = syscall.Close(int(fd)) // a copy
		}
	}()
	s := new(successor)
	if s.peer, err = peerOf(pair[0]); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = s.peer.Close() // nothing was sent
		}
	}()
	for name, conn := range p.shared() {
		fd, err := duplicate(conn)
		if err != nil {
			return nil, fmt.Errorf("pass %s: %w", name, err)
		}
		files, o.Files = append(files, fd), append(o.Files, name)
	}
	text, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	attr := &syscall.ProcAttr{Env: append(os.Environ(), variable+"="+string(text)), Files: files}
	if p.signalForwarder == nil { // the service manager or the signal forwarder must see the successor's end
		attr.Sys = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_PARENT}
	}
	pid, err := syscall.ForkExec(p.program, os.Args, attr)
	if err != nil {
		return nil, err
	}
	s.Process, _ = os.FindProcess(pid) // never fails on Linux
	s.Pid = pid
	return s, nil
}

// shared lists what a successor gets.
func (p *Process) shared() map[string]any {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := map[string]any{lockFile: p.lock}
	for name, ln := range p.ports {
		all[name] = ln
	}
	return all
}

func duplicate(file any) (uintptr, error) {
	conn, ok := file.(syscall.Conn)
	if !ok {
		return 0, fmt.Errorf("a %T has no descriptor", file)
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	var fd int
	failed := raw.Control(func(own uintptr) { fd, err = unix.FcntlInt(own, unix.F_DUPFD_CLOEXEC, firstFile) })
	return uintptr(fd), errors.Join(failed, err)
}

// expect waits for the successor's next word.
func (s *successor) expect(word string, limit time.Duration) error {
	switch m, err := s.peer.receive(limit); {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("the new process was silent for %v", limit)
	case err != nil:
		return errors.New("the new process has ended: the daemon's log says why")
	case m.Say != word:
		return fmt.Errorf("the new process: %s", m.Text)
	case m.Imports:
		s.imports = true
	}
	return nil
}

func (s *successor) terminate() { _ = s.Signal(syscall.SIGTERM) } // it may have ended

// abort ends a successor that has not taken over. The connection stays open until then, or the successor would take over.
func (s *successor) abort() {
	defer s.close()
	s.terminate()
	for end, err := time.Now().Add(settleTimeout), error(nil); err == nil && time.Now().Before(end); {
		_, err = s.peer.receive(settleTimeout)
	}
	_ = s.Kill()    // it may have ended
	_, _ = s.Wait() // it fails at once for another process's child
}

func (s *successor) close() {
	_ = s.peer.Close() // nothing is unsent
	_ = s.Release()    // never fails on Linux
}
