package testkit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"syscall"
	"time"
)

// WaitStopped waits until SIGSTOP has taken effect on every thread of a process. It needs Linux's /proc.
func WaitStopped(ctx context.Context, pid int) error {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(DefaultPatience))
	defer cancel()
	return Poll(ctx, time.Millisecond, func(context.Context) error { return StandsStill(pid) })
}

// StandsStill returns nil when every thread is stopped, dead, or in the kernel with the stop pending. A vfork waits in the kernel for its
// stopped child.
func StandsStill(pid int) error {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	if err != nil {
		return err
	}
	for _, thread := range threads {
		tid, err := strconv.Atoi(thread.Name())
		if err != nil {
			return err
		}
		state, err := ProcessState(tid)
		if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
			continue
		}
		if err != nil {
			return err
		}
		if !bytes.ContainsRune([]byte("TtDZX"), rune(state)) {
			return fmt.Errorf("thread %d is in state %c, not stopped", tid, state)
		}
	}
	return nil
}

// ProcessState is the one-letter state of a process or thread in /proc/PID/stat. The name before it may hold anything, ")" included.
func ProcessState(pid int) (byte, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	i := bytes.LastIndexByte(stat, ')')
	if i < 0 || i+2 >= len(stat) {
		return 0, fmt.Errorf("/proc/%d/stat has an unknown form", pid)
	}
	return stat[i+2], nil
}
