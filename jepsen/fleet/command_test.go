package fleet

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestRun(t *testing.T) {
	f := newTestFleet(t)
	res, err := f.RunInput(limited(t), "hello\n", "sh", "-c", "cat; echo oops >&2; exit 4")
	if err != nil {
		t.Fatal(err)
	}
	if res.Stdout != "hello\n" || res.Stderr != "oops\n" || res.Code != 4 {
		t.Errorf("got %+v", res)
	}
	if _, err := f.Run(limited(t), "no-such-program"); err == nil {
		t.Error("a program that is not there was run")
	}
	if err := f.Close(); err != nil {
		t.Errorf("a command's end counts as a process that ended by itself: %v", err)
	}
}

func TestRunIsKilledWithItsGroup(t *testing.T) {
	f := newTestFleet(t)
	ctx, cancel := context.WithCancelCause(limited(t))
	var ending sync.WaitGroup
	defer ending.Wait()
	defer cancel(nil)
	ending.Go(func() { // the time is up once the command has named its child
		_ = testkit.Poll(ctx, time.Millisecond, func(context.Context) error {
			_, err := os.Stat(filepath.Join(f.Dir(), "named"))
			return err
		})
		cancel(context.DeadlineExceeded)
	})
	res, err := f.Run(ctx, "sh", "-c", "sleep 1000 & echo $!; : > named; wait")
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want the deadline", err)
	}
	child, err := strconv.Atoi(strings.TrimSpace(res.Stdout))
	if err != nil {
		t.Fatal(err)
	}
	gone(t, child)
}
