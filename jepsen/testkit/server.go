package testkit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

// startTimeout bounds a start. A server syncs hundreds of times before it answers, and shares the disk with other tests' servers.
const startTimeout = 2 * time.Minute

// Server is a database server that runs as a child of the test binary, in a temporary directory.
// One goroutine at a time may start it.
type Server struct {
	*Instance
	// Wrap changes the command of each later Start. It may be nil.
	Wrap func(*exec.Cmd)

	process *os.Process
	exited  chan struct{}
	altered bool // the run has extra options, or was wrapped
	paused  atomic.Bool
}

// NewServer prepares a server, which Start starts. The caller must Close the server.
func NewServer(ctx context.Context, cfg ServerConfig) (*Server, error) {
	dir, err := os.MkdirTemp("", "zero-db-") // a test's own directory is too long for a socket's path
	if err != nil {
		return nil, err
	}
	instance, err := NewInstance(ctx, dir, cfg)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return &Server{Instance: instance}, nil
}

// StartServer starts a server that ends with the test. It skips the test as Need does.
func StartServer(t TB, cfg ServerConfig) *Server {
	t.Helper()
	cfg.Programs.orMariaDB().need(t)
	s, err := NewServer(context.Background(), cfg)
	if err != nil {
		t.Fatalf("prepare a server: %v", err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Errorf("close %s: %v", s.cfg.Name, err)
		}
	})
	if err := s.Start(context.Background()); err != nil {
		t.Fatalf("%v", err)
	}
	return s
}

// Start starts the server and waits until it answers. extra is appended to the command line for this run only.
func (s *Server) Start(ctx context.Context, extra ...string) error {
	if err := s.launch(extra); err != nil {
		return fmt.Errorf("start %s: %w", s.cfg.Name, err)
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	err := Poll(ctx, 0, func(ctx context.Context) error {
		if !s.Running() {
			cancel()
			return errors.New("it ended")
		}
		return s.Ping(ctx)
	})
	if err == nil {
		return nil
	}
	if !s.Running() {
		err = errors.New("it ended before it answered")
	}
	s.Kill()
	return fmt.Errorf("start %s: %w; its log:\n%s", s.cfg.Name, err, s.Log())
}

func (s *Server) launch(extra []string) error {
	if s.Running() {
		return errors.New("it runs already")
	}
	command := slices.Concat(s.Command(), extra)
	path, err := LookProgram(command[0])
	if err != nil {
		return err
	}
	log, err := os.OpenFile(s.logFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(path, command[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, dieWithParent()
	if s.Wrap != nil {
		s.Wrap(cmd)
	}
	started, exited := make(chan error), make(chan struct{})
	go func() {
		defer close(exited)
		runtime.LockOSThread() // the kernel kills the server when the thread that forked it ends
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait() // tests kill their servers
		}
	}()
	if err := <-started; err != nil {
		return err
	}
	s.process, s.exited, s.altered = cmd.Process, exited, len(extra) > 0 || s.Wrap != nil
	s.paused.Store(false)
	return nil
}

// Running reports whether the process is alive, even if paused.
func (s *Server) Running() bool {
	select {
	case <-s.exited:
		return false
	default:
		return s.process != nil
	}
}

// Exited is closed when the current run ends.
func (s *Server) Exited() <-chan struct{} { return s.exited }

// PID is the process id of the current run, or of the last one.
func (s *Server) PID() int { return s.process.Pid }

// Kill ends the server as a crash would, and waits. Kill does nothing after an exit.
func (s *Server) Kill() {
	if s.process != nil {
		_ = s.process.Kill() // it may be dead
		<-s.exited
	}
}

// Pause sends SIGSTOP and waits until every thread has stopped. Until then the server may still answer.
func (s *Server) Pause(ctx context.Context) error {
	s.paused.Store(true)
	if err := s.process.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	return WaitStopped(ctx, s.process.Pid)
}

// Resume lets a paused server go on. Resume does nothing after an exit.
func (s *Server) Resume() {
	_ = s.process.Signal(syscall.SIGCONT) // it may be dead
	s.paused.Store(false)
}

func (s *Server) logFile() string { return filepath.Join(s.dir, "log") }

// Log is the output of all runs, or the reason why it cannot be read.
func (s *Server) Log() string {
	text, err := os.ReadFile(s.logFile())
	if err != nil {
		return fmt.Sprintf("(no log: %v)", err)
	}
	return string(text)
}

// Close kills the server and removes its directory.
func (s *Server) Close() error {
	s.Kill()
	return errors.Join(s.Instance.Close(), os.RemoveAll(s.dir))
}
