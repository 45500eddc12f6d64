package hook

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

// pipeWait limits reading after the program has ended, because a child may hold the pipe.
const pipeWait = 200 * time.Millisecond

// The exit codes of a shell, or of env, that could not start a command.
const (
	exitCannotRun = 126
	exitNotFound  = 127
)

// exec runs the program in its own process group, in /, without a shell. The program dies with the keeper, because nothing
// else would enforce its timeout. Its children survive. The next leader runs the hook again.
func (s Spec) exec(ctx context.Context, e Event, body []byte) (string, error) {
	// The kernel sends Pdeathsig when the starting thread ends, so that thread must outlive the program.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var out bounded
	cmd := exec.CommandContext(ctx, s.Program[0], s.Program[1:]...)
	cmd.Dir, cmd.Env, cmd.Stdin = "/", e.environment(), bytes.NewReader(body)
	cmd.Stdout, cmd.Stderr = &out, &out // one writer: exec copies both through one pipe
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = pipeWait
	err := cmd.Run()
	switch {
	case errors.Is(err, exec.ErrWaitDelay):
		// A child still holds the pipe. Kill the process group.
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		return out.String(), nil
	case err == nil:
		return out.String(), nil
	case ctx.Err() != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return out.String(), fmt.Errorf("%w: not over in time, killed%s", ErrFailed, said(&out))
	case ctx.Err() != nil:
		return out.String(), fmt.Errorf("%w: given up, killed: %w", ErrFailed, ctx.Err())
	}
	err = fmt.Errorf("%w: %w%s", ErrFailed, err, said(&out))
	if code := cmd.ProcessState.ExitCode(); code > 0 && code != exitCannotRun && code != exitNotFound {
		err = refusal{err}
	}
	return out.String(), err
}

func said(out *bounded) string {
	if text := out.String(); text != "" {
		return ": " + text
	}
	return ""
}
