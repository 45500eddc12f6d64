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
	"github.com/zerokeeper/zero/agent/internal/crashes"
	"github.com/zerokeeper/zero/agent/internal/redact"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
)

const (
	stopLimit   = 20 * time.Minute // for the stop command; longer than MariaDB's unit waits
	termLimit   = 5 * time.Minute  // for a stopping server that neither reads nor writes
	flushLimit  = time.Hour        // for one that does, as with a large buffer pool
	appearLimit = 15 * time.Minute // for a process after the start command has ended; as long as MariaDB's unit waits
	startLimit  = time.Hour        // without progress; a server with very many tables starts slowly
	settleLimit = 30 * time.Second // for an ended process to come back, and for a running server to accept the agent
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

func (s service) pid() int { return mysql.ProcessIn(s.dataDir) }

// awaitEnd reports whether a server that was told to stop has ended.
func (s service) awaitEnd() bool {
	var work child.Activity
	for began, advanced := time.Now(), time.Now(); s.up(); time.Sleep(poll) {
		if work.Advanced(s.pid) {
			advanced = time.Now()
		}
		if time.Since(advanced) > termLimit || time.Since(began) > flushLimit {
			return false
		}
	}
	return true
}

// stop ends the server, and cannot be cancelled. The command runs for a dead server too, whose supervisor may be retrying.
func (s service) stop() error {
	if s.StopCommand == "" {
		if err := mysql.Signal(s.dataDir, syscall.SIGTERM); err != nil || s.awaitEnd() {
			return err
		}
		kill := crashes.Kill{Dir: crashes.Dir(s.StateDir), Why: "its shutdown made no progress", Patience: time.Second, Log: s.Logger}
		if err := kill.Do(func() error { return mysql.Signal(s.dataDir, syscall.SIGKILL) }); err != nil || s.awaitEnd() {
			return err
		}
		return errors.New("a server still runs after SIGKILL: set --clone-stop-command")
	}
	ctx, cancel := context.WithTimeout(context.Background(), stopLimit)
	defer cancel()
	if err := <-s.launch(ctx, "stop", s.StopCommand, statefile.StopLog); err != nil {
		if slow := ctx.Err() != nil; s.up() && !(slow && s.awaitEnd()) {
			return err
		}
		s.Logger.Warn("the stop command failed, but no server runs", "error", err)
	}
	if !s.awaitEnd() {
		return errors.New("the server still runs after the stop command")
	}
	return nil
}

// start runs the start command, and waits until the agent can log in.
func (s service) start(ctx context.Context) error {
	ended := s.launch(context.Background(), "start", s.StartCommand, statefile.StartLog)
	var work child.Activity
	err := awaitStart(ctx, ended, func() sighting {
		return sighting{advanced: work.Advanced(s.pid), up: s.up(), login: s.Server.Ping(ctx)}
	})
	if errors.Is(err, errNotServing) {
		return fmt.Errorf("%s: %w", s.dataDir, err)
	}
	return err
}

var errNotServing = errors.New("no server serves after the start command: see its error log")

// sighting is one look at a starting server.
type sighting struct {
	up, advanced bool
	login        error
}

// awaitStart judges by the server's process where there is one. A start command may return before that appears, and an init
// script may give up during a long recovery.
func awaitStart(ctx context.Context, ended <-chan error, look func() sighting) error {
	var failure error
	appeared := false
	for began, advanced, hopeful := time.Now(), time.Now(), time.Now(); ; time.Sleep(poll) {
		select {
		case failure = <-ended:
			ended = nil
		default:
		}
		now := look()
		if now.advanced {
			advanced = time.Now()
		}
		if (now.up || ended != nil) && !mysql.Answered(now.login) {
			hopeful = time.Now()
		}
		appeared = appeared || now.up || now.login == nil || mysql.Answered(now.login)
		stalled := time.Since(advanced) > startLimit
		switch {
		case now.login == nil && now.up:
			return nil
		case failure != nil && !now.up:
			return failure
		case ctx.Err() != nil && (now.up || time.Since(began) > settleLimit): // an undo must find the process
			return context.Cause(ctx)
		case !appeared && (stalled || time.Since(hopeful) > appearLimit):
			return fmt.Errorf("%w: %w", errNotServing, child.ErrNoProcessYet)
		case appeared && (stalled || time.Since(hopeful) > settleLimit):
			return also(also(errNotServing, failure), now.login)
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

// tail returns the last words of a file, as far as they can be read and quote no rows. The command may be the server itself.
func tail(f *os.File) string {
	const shown = 300
	text := make([]byte, 1<<20) // a statement that began earlier would not be recognised
	size, _ := f.Seek(0, io.SeekEnd)
	n, _ := f.ReadAt(text, max(0, size-int64(len(text))))
	words := redact.Text(string(text[:n]))
	return strings.ToValidUTF8(words[max(0, len(words)-shown):], "")
}
