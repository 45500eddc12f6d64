package guard

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// keepLook is the pause between checks of the guard.
	keepLook = 250 * time.Millisecond
	// hangsAfter is how many checks in a row without a beat mark a guard as hung. Checks that a paused agent missed do not
	// count. A new guard gets startsIn checks, because a start on a busy host takes seconds.
	hangsAfter = 12
	startsIn   = 120
	// startAgain is the pause until another guard is started.
	startAgain = 5 * time.Second
)

// ErrEnded reports that the guard's process has exited.
var ErrEnded = errors.New("the guard's process has ended")

// Start starts a guard with the page as file descriptor 3.
type Start func(page *os.File) (*os.Process, error)

// Keep replaces a dead or hung guard until ctx ends, then leaves the guard running. It calls tell with each problem,
// and with nil while the guard works.
func (p *Post) Keep(ctx context.Context, start Start, tell func(error)) {
	k := supervisor{post: p, start: start, tell: tell}
	tick := time.NewTicker(keepLook)
	defer tick.Stop()
	for {
		k.look(time.Now())
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// supervisor is the state of Keep.
type supervisor struct {
	post  *Post
	start Start
	tell  func(error)

	child *os.Process // the guard, until it was reaped; nil: none
	next  time.Time   // earliest start of the next guard
	beats int64       // as last seen
	still int         // checks since beats rose
	most  int         // value of still at which the guard counts as hung
}

func (k *supervisor) look(now time.Time) {
	if err := k.reap(); err != nil {
		k.child, k.next = nil, now.Add(startAgain)
		k.tell(err)
		return
	}
	if k.child == nil {
		if now.Before(k.next) {
			return
		}
		child, err := k.start(k.post.file)
		if err != nil {
			k.next = now.Add(startAgain)
			k.tell(fmt.Errorf("start the guard: %w", err))
			return
		}
		k.child, k.still, k.most = child, 0, startsIn
	}
	beats := k.post.beats.Load()
	if mine := k.post.guard.Load() == int64(k.child.Pid); mine && beats != k.beats {
		k.beats, k.still, k.most = beats, 0, hangsAfter
		k.tell(nil)
		return
	}
	if k.still++; k.still == k.most {
		err := k.child.Kill() // by handle: a raw PID might address other processes
		if errors.Is(err, os.ErrProcessDone) {
			err = nil
		}
		k.tell(errors.Join(fmt.Errorf("the guard (process %d) has done nothing for %v and is replaced", k.child.Pid, time.Duration(k.most)*keepLook), err))
	}
}

// reap returns an error if the guard has exited. It polls, because a guard outlives its agent and a waiting goroutine
// would never end.
func (k *supervisor) reap() error {
	if k.child == nil {
		return nil
	}
	var info unix.Siginfo
	err := unix.Waitid(unix.P_PID, k.child.Pid, &info, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil)
	if errors.Is(err, unix.EINTR) || err == nil && info.Signo == 0 {
		return nil // still running
	}
	state, err := k.child.Wait() // does not block
	if err != nil {
		return fmt.Errorf("%w: %w", ErrEnded, err)
	}
	return fmt.Errorf("%w: %v", ErrEnded, state)
}
