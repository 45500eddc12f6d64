package clone

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
)

const (
	stopLimit   = 20 * time.Minute // for the stop command; longer than MariaDB's unit waits
	termLimit   = 5 * time.Minute  // from SIGTERM to SIGKILL
	startLimit  = time.Hour        // without progress; a server with very many tables starts slowly
	settleLimit = 30 * time.Second // for a process to appear or go, and for a running server to accept the agent
	poll        = 50 * time.Millisecond
)

// service stops and starts the server.
type service struct {
	*Config
	dataDir string
}

// up reports whether a server uses the data directory. Aria's lock also shows a server that /proc hides.
func (s service) up() bool {
	if f, err := os.Open(filepath.Join(s.dataDir, "aria_log_control")); err == nil {
		defer f.Close()
		lock := syscall.Flock_t{Type: syscall.F_WRLCK}
		if syscall.FcntlFlock(f.Fd(), syscall.F_GETLK, &lock) == nil && lock.Type != syscall.F_UNLCK {
			return true
		}
	}
	return mysql.Runs(s.dataDir)
}

func (s service) goneWithin(limit time.Duration) bool {
	for end := time.Now().Add(limit); s.up(); time.Sleep(poll) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// stop ends the server, and cannot be cancelled. The command runs for a dead server too, whose supervisor may be retrying.
func (s service) stop() error {
	if s.StopCommand == "" {
		for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
			if err := mysql.Signal(s.dataDir, signal); err != nil || s.goneWithin(termLimit) {
				return err
			}
		}
		return errors.New("a server still runs after SIGKILL: set --clone-stop-command")
	}
	ctx, cancel := context.WithTimeout(context.Background(), stopLimit)
	defer cancel()
	if err := <-s.launch(ctx, "stop", s.StopCommand, statefile.StopLog); err != nil {
		if s.up() {
			return err
		}
		s.Logger.Warn("the stop command failed, but no server runs", "error", err)
	}
	if !s.goneWithin(settleLimit) {
		return errors.New("the server still runs after the stop command")
	}
	return nil
}

// start runs the start command, and waits until the agent can log in.
func (s service) start(ctx context.Context) error {
	ended := s.launch(context.Background(), "start", s.StartCommand, statefile.StartLog)
	var work child.Activity
	for began, advanced, hopeful := time.Now(), time.Now(), time.Now(); ; time.Sleep(poll) {
		if work.Advanced(func() int { return mysql.ProcessIn(s.dataDir) }) {
			advanced = time.Now()
		}
		select {
		case err := <-ended:
			if err != nil {
				return err
			}
			ended = nil
		default:
		}
		up, err := s.up(), s.Server.Ping(ctx)
		switch {
		case err == nil && up:
			return nil
		case ctx.Err() != nil && (up || time.Since(began) > settleLimit): // an undo must find the process
			return context.Cause(ctx)
		case time.Since(advanced) > startLimit || time.Since(hopeful) > settleLimit:
			return also(fmt.Errorf("no server in %s serves after the start command: see its error log", s.dataDir), err)
		case (up || ended != nil) && !mysql.Answered(err):
			hopeful = time.Now()
		}
	}
}

// launch runs a command and sends its outcome. The command may be the server itself, which outlives the agent. So the
// command has its own session and writes to a file, and nobody waits for the goroutine that reaps it.
func (s service) launch(ctx context.Context, name, command string, log *statefile.Row) <-chan error {
	ended := make(chan error, 1)
	go func() {
		out, err := os.Create(log.In(s.StateDir).Path())
		if err != nil {
			ended <- err
			return
		}
		defer out.Close()
		cmd := exec.CommandContext(ctx, "/bin/sh", "-c", command)
		cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = out, out, &syscall.SysProcAttr{Setsid: true}
		cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
		cmd.Env = append(os.Environ(), "NOTIFY_SOCKET=")
		if err = cmd.Run(); err != nil {
			err = fmt.Errorf("the %s command: %w: %s (see %s)", name, err, tail(out), out.Name())
		}
		ended <- err
	}()
	return ended
}

// tail returns the last words of a file, as far as they can be read.
func tail(f *os.File) string {
	text := make([]byte, 300)
	size, _ := f.Seek(0, io.SeekEnd)
	n, _ := f.ReadAt(text, max(0, size-int64(len(text))))
	return strings.Join(strings.Fields(strings.ToValidUTF8(string(text[:n]), "")), " ")
}
