package guard

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/crashes"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// tick is how often the page and the clock are read. Go's timers do not count the time
	// that the machine was suspended.
	tick = 50 * time.Millisecond
	// fenceTick replaces tick during a fence.
	fenceTick = 10 * time.Millisecond
	// killAgain is the pause after a kill that failed.
	killAgain = 100 * time.Millisecond
	// killTimeout bounds the wait for a killed server to be gone.
	killTimeout = time.Second
	// giveUp is how long a guard keeps trying to fence or kill its server.
	giveUp = time.Minute
	// tendEvery is the pause between checks of the connection and the server's process.
	tendEvery = time.Second
)

// Server is the database server (package agent/mysql's).
type Server interface {
	SetReadOnly(ctx context.Context) error
	KeepReady(ctx context.Context) error
	Attach(ctx context.Context, dataDir string) (mysql.Process, error)
	Kill(ctx context.Context, dataDir string) error
	Dead(ctx context.Context, dataDir string) bool
}

// watch is the state of a running guard.
type watch struct {
	post   *Post
	db     Server
	log    hclog.Logger
	now    func() lease.Instant
	parent func() int
	self   int64
	over   lease.Instant // fence deadline of the last lease handled

	endParking func(ctx context.Context, now bool) (parked, promoted bool, err error) // mysql.EndParking; optional
}

// Watch runs the guard in a process that Start created. It returns when another guard takes over, or when the agent is
// gone and no deadline remains.
func Watch(ctx context.Context, db Server, log hclog.Logger) error {
	post, err := open(os.NewFile(pageFD, "page"))
	if err != nil {
		return err
	}
	w := &watch{post: post, db: db, log: log, now: lease.Now, parent: os.Getppid, self: int64(os.Getpid())}
	if server, own := db.(*mysql.Server); own {
		w.endParking = func(ctx context.Context, now bool) (bool, bool, error) { return mysql.EndParking(ctx, server, now) }
	}
	w.run(ctx)
	return post.Close()
}

func (w *watch) run(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var tending sync.WaitGroup
	tending.Go(func() { w.tend(ctx) })
	defer tending.Wait()
	defer cancel()
	w.post.guard.Store(w.self)
	for ctx.Err() == nil {
		w.post.beats.Add(1)
		fence, kill := w.post.Armed()
		idle := fence == 0 || fence == w.over
		if !w.inCharge() || idle && w.orphan() {
			w.unpark(ctx)
			return
		}
		pause := tick
		if !idle {
			due := fence.Add(behind(fence, kill)).Sub(w.now())
			if due <= 0 {
				w.takeAway(ctx, fence, kill)
				continue
			}
			pause = min(pause, due)
		}
		wait.Sleep(ctx, pause)
	}
}

// behind is the guard's delay, in which a live agent fences the server and disarms the guard.
func behind(fence, kill lease.Instant) time.Duration { return kill.Sub(fence) / 4 }

func (w *watch) inCharge() bool { return w.post.guard.Load() == w.self }

// orphan reports whether the agent that started this guard is gone.
func (w *watch) orphan() bool { return int64(w.parent()) != w.post.agent.Load() }

// takeAway makes the server read-only, or kills it at the deadline. It returns early if the agent changes the
// deadlines. A guard that is replaced meanwhile goes on, because its successor may have too little time left to log in.
func (w *watch) takeAway(ctx context.Context, fence, kill lease.Instant) {
	w.passFlavor()
	began := w.now()
	killAt := kill
	if began.Add(behind(fence, kill)) > kill { // the guard was paused: the server still gets its full time
		killAt = began.Add(kill.Sub(fence))
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	set := func() { done <- w.db.SetReadOnly(ctx) }
	go set()
	running := true
	defer func() {
		cancel()
		if running {
			<-done
		}
	}()
	var failure error
	for {
		select {
		case <-ctx.Done():
			return
		case err := <-done:
			running = false
			if err == nil {
				w.over = fence
				w.post.fence.CompareAndSwap(int64(fence), 0) // a successor must not kill the server for the same lease
				w.log.Warn("the agent did not renew its lease: the server is read-only", "agent_lives", !w.orphan())
				return
			}
			if errors.Is(err, mysql.ErrUnsupported) {
				w.over = fence
				w.log.Warn("the agent did not renew its lease, and the server is left alone", "error", err)
				return
			}
			failure = err
			wait.Sleep(ctx, fenceTick)
		case <-time.After(fenceTick):
		}
		w.post.beats.Add(1)
		if now, _ := w.post.Armed(); now != fence {
			return
		}
		if w.db.Dead(ctx, "") {
			w.over = fence
			return
		}
		if w.postponed() {
			began = w.now()
		} else if w.now() >= killAt {
			err := w.kill(ctx)
			if err == nil {
				w.log.Error("the agent did not renew its lease, and the server did not become read-only in time: killed it", "agent_lives", !w.orphan(), "error", failure)
				w.over = fence
				return
			}
			failure, killAt = err, w.now().Add(killAgain)
		}
		if w.now().Sub(began) > giveUp {
			w.log.Error("the server could neither be made read-only nor killed, and its lease is over", "error", failure)
			w.over = fence
			return
		}
		if !running {
			running = true
			go set()
		}
	}
}

// postponed reports whether a live agent has just found that the server may outlive its lease (R43).
func (w *watch) postponed() bool {
	return w.now() < lease.Instant(w.post.postponed.Load()) && !w.orphan()
}

// passFlavor tells the server its group's flavor, if the agent has named one.
func (w *watch) passFlavor() {
	db, able := w.db.(interface{ ExpectFlavor(mysql.Flavor) }) // Server is released, and cannot grow
	if i := w.post.flavor.Load(); able && i > 0 && i < int64(len(flavors)) {
		db.ExpectFlavor(flavors[i])
	}
}

func (w *watch) kill(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, killTimeout)
	defer cancel()
	const why = "its agent did not renew the lease, and it did not become read-only in time"
	kill := crashes.Kill{Dir: crashes.Dir(w.post.agentDir()), Why: why, Patience: killTimeout / 2, Log: w.log}
	return kill.Do(func() error { return w.db.Kill(ctx, "") })
}

// tend keeps a connection and a process handle ready, in case the server stops accepting connections.
func (w *watch) tend(ctx context.Context) {
	var told error
	for ctx.Err() == nil {
		bounded, cancel := context.WithTimeout(ctx, mysql.DefaultStatementTimeout)
		err := w.db.KeepReady(bounded)
		_, unseen := w.db.Attach(bounded, "")
		cancel()
		if err = errors.Join(err, unseen); err != nil && told == nil {
			w.log.Debug("the server cannot be reached", "error", err) // the agent raises the alarm
		}
		told = err
		wait.Tick(ctx, tendEvery)
	}
}
