package terminal

import (
	"context"
	"errors"
	"io"
	"os"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/term"
)

// OwnTerminal names the process's terminal. The standard input will not do, because under ssh's ProxyCommand it carries the connection.
func OwnTerminal() string {
	if runtime.GOOS == "windows" {
		return "CONIN$"
	}
	return "/dev/tty"
}

// AskSecret writes a prompt to out, and reads a line from the terminal without showing it. Ctrl-C and Ctrl-D give io.EOF.
func AskSecret(ctx context.Context, terminal string, out io.Writer, prompt string) (secret string, err error) {
	tty, err := os.OpenFile(terminal, os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		return "", err
	}
	defer tty.Close()
	var fd int
	raw, err := tty.SyscallConn() // Fd would turn deadlines off
	if err == nil {
		err = raw.Control(func(own uintptr) { fd = int(own) })
	}
	if err != nil {
		return "", err
	}
	before, err := term.MakeRaw(fd)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, term.Restore(fd, before)) }()
	defer context.AfterFunc(ctx, func() { _ = tty.SetReadDeadline(time.Now()) })() // where terminals have no deadlines, a key ends the read
	return term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{tty, out}, "").ReadPassword(prompt)
}
