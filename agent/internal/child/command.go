package child

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"syscall"

	"github.com/zerokeeper/zero/transport/progress"
	"github.com/zerokeeper/zero/transport/wait"
)

// Command is one run of a program.
type Command struct {
	Name   string // for messages
	Path   string
	Alias  string // the program's first argument; empty: Path
	Args   []string
	Env    []string
	Files  []*os.File // from descriptor 3 up
	Stdin  io.Reader
	Stdout io.Writer // nil: part of the log
	Log    *Log
}

// Run waits for the program. An error of Stdin or Stdout kills the program, and is the error returned.
func (c Command) Run(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	cmd := exec.CommandContext(ctx, c.Path, c.Args...)
	if c.Alias != "" {
		cmd.Args[0] = c.Alias
	}
	cmd.ExtraFiles, cmd.Stdout, cmd.Stderr = c.Files, c.Log, c.Log
	cmd.Env = append(os.Environ(), "NOTIFY_SOCKET=") // the program must not speak to systemd for its caller
	cmd.Env = append(cmd.Env, c.Env...)
	if c.Stdin != nil {
		cmd.Stdin = input{c.Stdin, fail}
	}
	if c.Stdout != nil {
		cmd.Stdout = output{c.Stdout, fail}
	}
	// An orphan could keep backup locks. The kernel sends the signal when the starting thread ends.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := cmd.Start()
	if err == nil {
		err = await(ctx, cmd)
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case cmd.Process == nil:
		return NotStarted(cmd.Args[0], err)
	case err != nil:
		return fmt.Errorf("%s: %w: %s", c.Name, err, c.Log.Summary())
	}
	return nil
}

// await waits for a started program, and notes its work as progress of ctx.
func await(ctx context.Context, cmd *exec.Cmd) error {
	pid := cmd.Process.Pid
	// If memory runs out, the kernel should kill this program and not the live server. The program may have ended already.
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid), []byte("1000"), 0)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	watcher.Go(func() {
		for work := new(Activity); wait.Sleep(ctx, activityLook); {
			if work.Advanced(func() int { return pid }) {
				progress.Note(ctx)
			}
		}
	})
	return cmd.Wait()
}

// InZone returns the environment that makes a TZif file the system's time zone. Without a file, a program has this host's zone.
func InZone(file string) []string {
	if file == "" {
		return nil
	}
	return []string{"TZ=:" + file}
}

// pipeSize is the largest pipe that Linux gives without a privilege. A large pipe saves context switches.
const pipeSize = 1 << 20

// widen enlarges a pipe. A pipe of the default size works too.
func widen(pipe any) {
	if c, ok := pipe.(syscall.Conn); ok {
		if raw, err := c.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { _, _, _ = syscall.Syscall(syscall.SYS_FCNTL, fd, syscall.F_SETPIPE_SZ, pipeSize) })
		}
	}
}

type input struct {
	from io.Reader
	fail func(error)
}

func (in input) Read(p []byte) (int, error) {
	n, err := in.from.Read(p)
	if err != nil && err != io.EOF {
		in.fail(err)
	}
	return n, err
}

func (in input) WriteTo(pipe io.Writer) (int64, error) {
	widen(pipe)
	return pump(pipe, in)
}

type output struct {
	to   io.Writer
	fail func(error)
}

func (out output) Write(p []byte) (int, error) {
	n, err := out.to.Write(p)
	if err != nil {
		out.fail(err)
	}
	return n, err
}

func (out output) ReadFrom(pipe io.Reader) (int64, error) {
	widen(pipe)
	return pump(out, pipe)
}

// pump copies in large pieces. The wrappers hide WriteTo and ReadFrom.
func pump(w io.Writer, r io.Reader) (int64, error) {
	return io.CopyBuffer(struct{ io.Writer }{w}, struct{ io.Reader }{r}, make([]byte, pipeSize/4))
}
