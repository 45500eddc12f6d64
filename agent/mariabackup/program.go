package mariabackup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
)

// ErrMissing means that a program is not installed.
var ErrMissing = errors.New("not installed: install the packages mariadb-backup and mariadb-server in one version")

// Installed returns an error that wraps ErrMissing unless all programs are installed.
func Installed() error {
	for _, name := range []string{"mariadb-backup", "mbstream", "mariadbd"} {
		if _, err := find(name); err != nil {
			return err
		}
	}
	return nil
}

func find(name string) (string, error) {
	for _, dir := range []string{"", "/usr/sbin/", "/usr/libexec/"} {
		if path, err := exec.LookPath(dir + name); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s: %w", name, ErrMissing)
}

// program is one run of a program.
type program struct {
	name   string
	args   []string
	env    []string
	files  []*os.File // from descriptor 3 up
	stdin  io.Reader
	stdout io.Writer // nil: part of the log
	log    log
}

// run waits for the program. An error of stdin or stdout kills the program, and is the error returned.
func (p *program) run(ctx context.Context) error {
	path, err := find(p.name)
	if err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	cmd := exec.CommandContext(ctx, path, p.args...)
	cmd.ExtraFiles, cmd.Stdout, cmd.Stderr = p.files, &p.log, &p.log
	cmd.Env = append(os.Environ(), "NOTIFY_SOCKET=") // the program must not speak to systemd for its caller
	cmd.Env = append(cmd.Env, p.env...)
	if p.stdin != nil {
		cmd.Stdin = input{p.stdin, fail}
	}
	if p.stdout != nil {
		cmd.Stdout = output{p.stdout, fail}
	}
	// An orphan could keep backup locks. The kernel sends the signal when the starting thread ends.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err = cmd.Run()
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		return fmt.Errorf("%s: %w: %s", p.name, err, p.log.summary())
	}
	return nil
}

// complete runs mariadb-backup, whose exit code alone does not prove success.
func (p *program) complete(ctx context.Context) error {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) == nil { // the program opens every table
		p.args = append(p.args, fmt.Sprint("--open-files-limit=", min(limit.Max, 1<<20)))
	}
	err := p.run(ctx)
	if err == nil && !p.log.completed {
		return fmt.Errorf("%s did not complete: %s", p.name, p.log.summary())
	}
	return err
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

// Bounds of a log.
const (
	maxLine       = 16 << 10
	maxComplaints = 3
)

// log keeps the lines of a program's messages that explain a failure.
type log struct {
	watch      func(line string) // optional
	line       []byte
	last       string
	complaints []string
	completed  bool
}

func (l *log) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		l.line = append(l.line, part[:min(len(part), maxLine-len(l.line))]...)
		if part[len(part)-1] == '\n' {
			l.endLine()
		}
	}
	return len(p), nil
}

func (l *log) endLine() {
	line := strings.TrimSpace(string(l.line))
	l.line = l.line[:0]
	if line == "" || strings.Contains(line, "Streaming ") { // such a line holds a table's name, which may be any word
		return
	}
	if l.watch != nil {
		l.watch(line)
	}
	l.last = fmt.Sprintf("%.300s", line)
	l.completed = l.completed || strings.HasSuffix(line, "completed OK!")
	lower := strings.ToLower(line)
	bad := strings.Contains(lower, "error") || strings.Contains(lower, "errcode") || strings.Contains(lower, "failed")
	// A backup's option file and its table of plugins may name the same plugin.
	harmless := strings.Contains(line, "[Warning]") || strings.Contains(line, "already installed") || strings.Contains(line, "Couldn't load plugin")
	if bad && !harmless && len(l.complaints) < maxComplaints {
		l.complaints = append(l.complaints, l.last)
	}
}

func (l *log) summary() string {
	l.endLine()
	if len(l.complaints) == 0 {
		return l.last
	}
	return strings.Join(l.complaints, "; ")
}
