package bench

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// MinWatched is the smallest value size of a Watch: each value carries its write time.
const MinWatched = 8

const (
	watchersAtOnce = 32               // starting concurrently
	beginTimeout   = 30 * time.Second // for one watcher to start
	lateTimeout    = 10 * time.Second // for the last events after the end
)

// Watch is a load in which one client writes and the others watch. Latency runs from the start of a write to the
// arrival of its event at one watcher.
type Watch struct {
	Dial func(ctx context.Context) (Conn, error) // for the client that writes
	// Follow watches all keys with KeyPrefix over its own connection, until ctx ends. It calls begun once it cannot
	// miss a later write. It then calls each with every value, in order.
	Follow func(ctx context.Context, begun func(), each func(value []byte)) error

	Clients  int // watchers
	Size     int // bytes of a value
	Keys     int
	Rate     int // maximum writes per second, with one in flight
	Warmup   time.Duration
	Duration time.Duration
}

// Check validates the parameters.
func (w *Watch) Check() error {
	switch {
	case w.Size < MinWatched:
		return fmt.Errorf("values of %d bytes: want %d or more", w.Size, MinWatched)
	case w.Rate < 1 || w.Rate > 10_000:
		return fmt.Errorf("%d writes a second: want 1 to 10000", w.Rate)
	}
	return w.load().Check()
}

func (w *Watch) load() *Load {
	return &Load{Dial: w.Dial, Clients: w.Clients, Size: w.Size, Keys: w.Keys, Reads: 100, Warmup: w.Warmup, Duration: w.Duration}
}

// watchRun is a running Watch. A value begins with its write time in nanoseconds since start, or 0 during warm-up.
type watchRun struct {
	run
	watch   *Watch
	start   time.Time
	arrived atomic.Int64 // events that count
}

// Run starts the watchers, writes, and waits for the last events. Those that did
// not arrive are errors in the report. live and the error are as for [Load.Run].
func (w *Watch) Run(ctx context.Context, live func(Progress)) (*Report, error) {
	if err := w.Check(); err != nil {
		return nil, err
	}
	r := &watchRun{run: run{Load: w.load()}, watch: w, start: time.Now()}
	conn, err := w.Dial(ctx)
	if err != nil {
		return nil, fmt.Errorf("connect the client that writes: %w", err)
	}
	defer conn.Close()
	following, cancel := context.WithCancel(ctx)
	var followers sync.WaitGroup
	defer followers.Wait()
	defer cancel()
	if err := r.each(watchersAtOnce, func(int) error { return r.follow(following, &followers) }); err != nil {
		return nil, fmt.Errorf("start %d watchers: %w", w.Clients, err)
	}
	r.from = time.Now().Add(w.Warmup)
	r.until = r.from.Add(w.Duration)
	done := make(chan struct{})
	var watcher sync.WaitGroup
	if live != nil {
		watcher.Go(func() { r.tell(live, done) })
	}
	written, err := r.write(ctx, conn)
	if err == nil {
		err = r.awaitLastEvents(ctx, written*int64(w.Clients), lateTimeout)
	}
	close(done)
	watcher.Wait()
	if err != nil {
		return nil, err
	}
	report := r.report()
	report.Watch, report.Get = report.Get, nil
	return report, nil
}

// follow starts a watcher and returns when it has begun.
func (r *watchRun) follow(ctx context.Context, followers *sync.WaitGroup) error {
	begun := make(chan struct{})
	ended := make(chan error, 1)
	followers.Go(func() {
		err := r.watch.Follow(ctx, sync.OnceFunc(func() { close(begun) }), r.event)
		if err == nil {
			err = errors.New("the watch ended")
		}
		if ctx.Err() == nil {
			r.errors.add(err)
		}
		ended <- err
	})
	late := time.NewTimer(beginTimeout)
	defer late.Stop()
	select {
	case <-begun:
		return nil
	case err := <-ended:
		return err
	case <-late.C:
		return fmt.Errorf("a watch did not begin within %v", beginTimeout)
	}
}

func (r *watchRun) event(value []byte) {
	if len(value) < MinWatched {
		return // another client's
	}
	if written := binary.BigEndian.Uint64(value); written > 0 {
		r.get.Add(time.Since(r.start) - time.Duration(written))
		r.arrived.Add(1)
	}
}

// write writes until the end and returns how many writes count.
func (r *watchRun) write(ctx context.Context, conn Conn) (written int64, err error) {
	key, value := []byte(KeyPrefix+"000000"), r.value(0)
	rate := time.NewTicker(time.Second / time.Duration(r.watch.Rate))
	defer rate.Stop()
	for n := 0; ; n++ {
		select {
		case <-rate.C:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
		now := time.Now()
		if now.After(r.until) {
			return written, nil
		}
		var stamp time.Duration
		if now.After(r.from) {
			stamp = now.Sub(r.start)
			written++
		}
		binary.BigEndian.PutUint64(value, uint64(stamp))
		setKey(key, n%r.Keys)
		if err := conn.Put(key, value); err != nil {
			return 0, fmt.Errorf("write what is watched: %w", err)
		}
	}
}

// awaitLastEvents waits for the last events and counts those that are missing then.
func (r *watchRun) awaitLastEvents(ctx context.Context, want int64, timeout time.Duration) error {
	for end := time.Now().Add(timeout); r.arrived.Load() < want && time.Now().Before(end); {
		if !wait.Sleep(ctx, errorPause) {
			return ctx.Err()
		}
	}
	if missing := want - r.arrived.Load(); missing > 0 {
		r.errors.count(kindMissing, uint64(missing))
	}
	return nil
}
