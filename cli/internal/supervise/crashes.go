package supervise

import (
	"context"
	"errors"
	"io"
	"os"
	"regexp"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/agent"
)

const (
	// The file of the server's output grows to outputBytes, and then begins again with its last outputKept bytes.
	outputBytes = 256 << 10
	outputKept  = 32 << 10
	// outputLimit is how long an ended server's children may keep its output open.
	outputLimit = time.Second
)

// runMark exists from the server's start until its end has been seen.
func (v Volume) runMark() string { return v.path("run/server-started") }

// startWatched starts the server, keeps the end of its output, and records a crash when it ends.
func (s *supervisor) startWatched(ctx context.Context, command []string) (*child, error) {
	s.watching.Wait()
	output, input, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer input.Close()
	kills := oomKills()
	server, err := s.children.startWith(input, command)
	if err != nil {
		return nil, errors.Join(err, output.Close())
	}
	marked := os.WriteFile(s.Volume.runMark(), nil, 0o600)
	copied := make(chan error, 1)
	s.watching.Go(func() { copied <- copyOutput(output, os.Stderr, agent.ServerOutputFile(s.Volume.agentDir())) })
	s.watching.Go(func() {
		defer output.Close()
		<-server.ended
		bounded := output.SetReadDeadline(time.Now().Add(outputLimit))
		if err := errors.Join(marked, bounded, <-copied); err != nil {
			s.Log.Warn("the server's last output may be missing from the volume", "error", err)
		}
		switch why := server.killedFor.Load(); {
		case server.status == 0:
			s.recordEnd(ctx, "")
		case server.status.Signal() == syscall.SIGKILL && why != nil:
			s.recordEnd(ctx, "SIGKILL, by zero: "+*why)
		case server.status.Signal() == syscall.SIGKILL && oomKills() != kills:
			s.recordEnd(ctx, "SIGKILL, out of memory")
		default:
			s.recordEnd(ctx, server.outcome())
		}
	})
	return server, nil
}

// recordLostContainer records the crash of a server that died together with its supervisor.
func (s *supervisor) recordLostContainer(ctx context.Context) {
	if exists(s.Volume.runMark()) {
		s.recordEnd(ctx, "killed with its container, as at its memory limit or with its node")
	}
}

// recordEnd takes an empty exit for a clean stop.
func (s *supervisor) recordEnd(ctx context.Context, exit string) {
	err := os.RemoveAll(s.Volume.runMark())
	if exit != "" {
		err = errors.Join(err, agent.RecordCrash(ctx, s.Volume.agentDir(), "", exit))
	}
	if err != nil {
		s.Log.Warn("the server's end was not recorded", "error", err)
	}
}

// copyOutput passes the server's output on, and keeps its end in a file. It reads on after a failed write, because the
// server would otherwise block, and returns the last such failure.
func copyOutput(from io.Reader, to io.Writer, path string) (failure error) {
	buf := make([]byte, outputKept)
	for {
		n, err := from.Read(buf)
		if err != nil { // the server has ended
			return failure
		}
		_, err = to.Write(buf[:n])
		if err := errors.Join(err, appendBounded(path, buf[:n])); err != nil {
			failure = err
		}
	}
}

func appendBounded(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, written := f.Write(data)
	size, err := f.Seek(0, io.SeekEnd)
	if err := errors.Join(written, err, f.Close()); err != nil || size <= outputBytes {
		return err
	}
	all, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return os.WriteFile(path, all[max(len(all)-outputKept, 0):], 0o600)
}

var oomKillLine = regexp.MustCompile(`(?m)^oom_kill \d+$`)

// oomKills changes whenever the kernel kills a process of this container for lack of memory. It is empty if no cgroup tells.
func oomKills() string {
	for _, path := range []string{"/sys/fs/cgroup/memory.events", "/sys/fs/cgroup/memory/memory.oom_control"} {
		if counts, err := os.ReadFile(path); err == nil {
			return string(oomKillLine.Find(counts))
		}
	}
	return ""
}
