package core

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

var (
	// ErrNoProcess is returned if the server's process cannot be found.
	ErrNoProcess = errors.New("the server's process is not known")
	// ErrCannotKill is returned if the agent may not kill the server's process.
	ErrCannotKill = errors.New("cannot kill the server")
)

// Process is the server's process. Gone is closed when it has ended.
type Process struct {
	PID  int
	Gone <-chan struct{}
}

// heldProcess holds a process by its pidfd, which is safe against PID reuse.
type heldProcess struct {
	Process
	listener int // the socket's peer: PID, or the process that passed the socket to PID
	fd       *os.File
	over     chan struct{} // closed when watch has returned
}

// processes tracks the server's process, one at a time.
type processes struct {
	mu   sync.Mutex
	peer int // PID behind the newest socket connection; 0: none
	held *heldProcess
}

// dialed records the PID that the kernel names as the socket's peer.
func (p *processes) dialed(pid int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.peer = pid
}

// Attach finds the server's process and holds it until the process ends or another serves the socket. dataDir is the
// server's last known data directory, or empty. The kernel names the socket's listener, so Attach also finds a stopped
// server.
func (s *Server) Attach(ctx context.Context, dataDir string) (Process, error) {
	if s.Cfg.Socket == "" {
		return Process{}, fmt.Errorf("%w: the agent reaches it by TCP: give it the server's unix socket", ErrNoProcess)
	}
	p := &s.processes
	p.mu.Lock()
	h, pid := p.held, p.peer
	p.mu.Unlock()
	if h != nil && !Closed(h.Gone) && (pid == 0 || pid == h.listener) {
		return h.Process, nil
	}
	if pid == 0 || h != nil && h.listener == pid {
		var err error
		if pid, err = peerOf(ctx, s.Cfg.Socket); err != nil {
			if pid = FindProcess(dataDir); pid == 0 {
				return Process{}, fmt.Errorf("%w: %w", ErrNoProcess, err)
			}
		}
	}
	h, err := Hold(serverBehind(pid, s.Cfg.Socket), dataDir)
	if err != nil {
		return Process{}, err
	}
	h.listener = pid
	p.mu.Lock()
	defer p.mu.Unlock()
	p.release()
	p.held, p.peer = h, pid
	return h.Process, nil
}

// Kill sends SIGKILL to the server and waits until the process is gone or ctx ends. It also works on a stopped or hung
// server, and can be repeated. It refuses an unsupported server.
func (s *Server) Kill(ctx context.Context, dataDir string) error {
	if err := s.Unsupported(); err != nil {
		return fmt.Errorf("kill %s: %w", s.Cfg.Address, err)
	}
	p := &s.processes
	p.mu.Lock()
	h := p.held
	p.mu.Unlock()
	if h == nil || Closed(h.Gone) { // time is short: a live held process needs no search
		if _, err := s.Attach(ctx, dataDir); err != nil {
			if h != nil && s.Dead(ctx, dataDir) {
				return nil
			}
			return fmt.Errorf("kill %s: %w", s.Cfg.Address, err)
		}
		p.mu.Lock()
		h = p.held
		p.mu.Unlock()
	}
	if err := h.signal(syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("kill %s: %w: process %d: %w", s.Cfg.Address, ErrCannotKill, h.PID, err)
	}
	select {
	case <-h.Gone:
		s.Log.Warn("killed the server", "pid", h.PID)
		return nil
	case <-ctx.Done():
		return fmt.Errorf("kill %s: process %d was sent SIGKILL and is still there: %w", s.Cfg.Address, h.PID, ctx.Err())
	}
}

// Dead reports whether the server is confirmed dead: no process exists, and no server listens on the socket.
func (s *Server) Dead(ctx context.Context, dataDir string) bool {
	if s.Cfg.Socket == "" {
		return false
	}
	p := &s.processes
	p.mu.Lock()
	h := p.held
	p.mu.Unlock()
	if h != nil && !h.ended() {
		return false
	}
	if h == nil && (dataDir == "" || FindProcess(dataDir) != 0) {
		return false // a server may run although its socket file was removed
	}
	pid, err := peerOf(ctx, s.Cfg.Socket)
	if err == nil && h != nil && pid == h.listener && pid != h.PID { // systemd listens on after the server's end
		return serverBehind(pid, s.Cfg.Socket) == pid && FindProcess(dataDir) == 0
	}
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ENOENT)
}

func Closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Hold opens a pidfd, checks in /proc that the process is the server, then checks that it still lives. This order
// proves that /proc described the held process.
func Hold(pid int, dataDir string) (*heldProcess, error) {
	if pid <= 1 || pid == os.Getpid() {
		return nil, fmt.Errorf("%w: process %d listens at its socket", ErrNoProcess, pid)
	}
	fd, err := pidfdOpen(pid)
	if err != nil {
		return nil, fmt.Errorf("%w: process %d: %w", ErrNoProcess, pid, err)
	}
	gone := make(chan struct{})
	h := &heldProcess{Process: Process{PID: pid, Gone: gone}, fd: os.NewFile(uintptr(fd), "pidfd"), over: make(chan struct{})}
	err = isServer(pid, dataDir)
	if err == nil {
		if err = h.signal(0); errors.Is(err, syscall.EPERM) {
			err = fmt.Errorf("%w: process %d belongs to another user: run the agent as root or as that user", ErrCannotKill, pid)
		}
	}
	if err != nil {
		return nil, errors.Join(err, h.fd.Close())
	}
	go h.watch(gone)
	return h, nil
}

// isServer checks that the process is a database server whose working directory is dataDir.
func isServer(pid int, dataDir string) error {
	proc := "/proc/" + strconv.Itoa(pid)
	exe, err := os.Readlink(proc + "/exe")
	if errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("%w: process %d belongs to another user: run the agent as root or as that user", ErrCannotKill, pid)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoProcess, err)
	}
	if name := filepath.Base(exe); !strings.HasPrefix(name, "mariadbd") && !strings.HasPrefix(name, "mysqld") {
		return fmt.Errorf("%w: process %d is %s", ErrNoProcess, pid, exe)
	}
	if dataDir == "" {
		return nil
	}
	want, err := os.Stat(dataDir)
	if err != nil {
		return fmt.Errorf("%w: the data directory: %w", ErrNoProcess, err)
	}
	is, err := os.Stat(proc + "/cwd")
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoProcess, err)
	}
	if !os.SameFile(want, is) {
		return fmt.Errorf("%w: process %d does not work in %s", ErrNoProcess, pid, dataDir)
	}
	return nil
}

// FindProcess looks for a server on that data directory among all processes.
func FindProcess(dataDir string) int {
	if dataDir == "" {
		return 0
	}
	return findServer(dataDir, func(int) bool { return true })
}

// findServer returns the first server that matches, or 0. An empty dataDir allows any directory.
func findServer(dataDir string, matches func(pid int) bool) int {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return 0
	}
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil && isServer(pid, dataDir) == nil && matches(pid) {
			return pid
		}
	}
	return 0
}

// signal sends a signal through the pidfd.
func (h *heldProcess) signal(sig syscall.Signal) error {
	raw, err := h.fd.SyscallConn()
	if err != nil {
		return err
	}
	var sent error
	if err := raw.Control(func(fd uintptr) { sent = pidfdSignal(fd, sig) }); err != nil {
		return err
	}
	return sent
}

// ended asks the kernel, because the server's supervisor may learn of the end, and ask to start it again, before watch does.
func (h *heldProcess) ended() (ended bool) {
	raw, err := h.fd.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { ended = pidfdEnded(fd) })
	}
	return err == nil && ended || Closed(h.Gone)
}

// watch closes gone when the process ends. Closing fd stops watch.
func (h *heldProcess) watch(gone chan<- struct{}) {
	defer close(h.over)
	raw, err := h.fd.SyscallConn()
	if err != nil {
		return // closed already
	}
	ended := false
	_ = raw.Read(func(fd uintptr) bool { // fails only when fd is closed
		ended = pidfdEnded(fd)
		return ended
	})
	if ended {
		close(gone)
	}
}

// release closes the pidfd. The caller holds mu.
func (p *processes) release() {
	if p.held != nil {
		_ = p.held.fd.Close()
		<-p.held.over
		p.held = nil
	}
}

// peerTimeout bounds a connect to the socket. A stopped server with a full backlog accepts none.
const peerTimeout = 200 * time.Millisecond

// peerOf returns the PID that listens on a socket.
func peerOf(ctx context.Context, socket string) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	conn, err := dialer.DialContext(ctx, "unix", socket)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	return peerPID(conn)
}
