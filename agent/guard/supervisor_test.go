package guard

import (
	"context"
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.uber.org/goleak"
	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/lease"
)

// TestMain is a guard when Program starts it as one.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "guard" {
		if err := Watch(context.Background(), &server{began: time.Now()}, hclog.NewNullLogger()); err != nil {
			syscall.Exit(1)
		}
		syscall.Exit(0) // os.Exit takes a second with the race detector
	}
	goleak.VerifyTestMain(m)
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// kept is an agent's look at a guard that is a real process.
type kept struct {
	supervisor
	now time.Time
	err error
}

func keep(t *testing.T, post *Post, start Start) *kept {
	t.Helper()
	k := &kept{now: time.Now(), err: errors.New("nothing was told")}
	k.supervisor = supervisor{post: post, start: start, tell: func(err error) { k.err = err }}
	t.Cleanup(func() {
		if k.child != nil {
			_ = k.child.Kill()
			_, _ = k.child.Wait()
		}
	})
	return k
}

// until looks again and again until cond holds.
func (k *kept) until(t *testing.T, what string, cond func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !cond(); {
		if time.Now().After(end) {
			t.Fatalf("%s: not so; the agent was told %v", what, k.err)
		}
		k.now = k.now.Add(startAgain)
		k.look(k.now)
		time.Sleep(keepLook) // as Keep does: a guard needs its time to start
	}
}

func take(t *testing.T, dir string) *Post {
	t.Helper()
	post, err := Take(dir)
	ok(t, err)
	t.Cleanup(func() { ok(t, post.Close()) })
	return post
}

// TestKeep: a guard that is killed is told of, and replaced.
func TestKeep(t *testing.T) {
	simnet.RealTime(t, "guard processes")
	k := keep(t, take(t, t.TempDir()), Program("guard"))
	k.until(t, "a guard is at work", func() bool { return k.err == nil })
	first := k.child
	ok(t, first.Kill())
	k.until(t, "its end is told", func() bool { return errors.Is(k.err, ErrEnded) && strings.Contains(k.err.Error(), "killed") })
	k.until(t, "another is at work", func() bool { return k.err == nil && k.child != first })

	hangs := k.child
	ok(t, hangs.Signal(unix.SIGSTOP))
	k.until(t, "that one hangs, and is replaced", func() bool { return k.err == nil && k.child != hangs && k.child != nil })
}

// TestNoProgram: what cannot be started is told, and nothing else happens.
func TestNoProgram(t *testing.T) {
	no := errors.New("no such program")
	k := keep(t, take(t, t.TempDir()), func(*os.File) (*os.Process, error) { return nil, no })
	k.look(k.now)
	if !errors.Is(k.err, no) {
		t.Errorf("the agent was told %v", k.err)
	}
}

// TestNextAgentFindsThePage of the guard that the agent before left behind, and no other's.
func TestNextAgentFindsThePage(t *testing.T) {
	simnet.RealTime(t, "guard processes")
	dir := t.TempDir()
	before := take(t, dir)
	k := keep(t, before, Program("guard"))
	k.until(t, "a guard is at work", func() bool { return k.err == nil })
	end := lease.Now().Add(time.Hour)
	before.Arm(end, end+1)

	next := take(t, dir)
	if fence, kill := next.Armed(); fence != end || kill != end+1 {
		t.Errorf("the next agent finds a fence at %v and a kill at %v, want %v", fence, kill, end)
	}
	if fence, _ := take(t, t.TempDir()).Armed(); fence != 0 {
		t.Error("an agent took over the guard of another")
	}
	second := keep(t, next, Program("guard"))
	second.until(t, "its own guard is at work", func() bool { return second.err == nil })
	k.start = func(*os.File) (*os.Process, error) { return nil, ErrEnded } // the agent before is gone
	k.until(t, "the guard before has ended", func() bool { return k.child == nil })
	if !strings.Contains(k.err.Error(), "exit status 0") {
		t.Errorf("it ended with %v", k.err)
	}
}

// TestLogThatNobodyReads holds up nobody.
func TestLogThatNobodyReads(t *testing.T) {
	simnet.RealTime(t, "a pipe of the kernel")
	r, w, err := os.Pipe()
	ok(t, err)
	l := NewLog(w)
	line := []byte(strings.Repeat("x", 64<<10) + "\n")
	for range 2 * lines { // more than pipe and log have room for; one that waited would never end
		_, err := l.Write(line)
		ok(t, err)
	}
	if err := l.Close(); err == nil {
		t.Error("all lines were written into a full pipe")
	}
	ok(t, r.Close())
	<-l.ended
	ok(t, w.Close())
}

func BenchmarkArm(b *testing.B) {
	post, err := Take(b.TempDir())
	if err != nil {
		b.Fatal(err)
	}
	defer post.Close()
	for b.Loop() {
		post.Arm(1, 2)
	}
}
