package core

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// A source sends nothing while it searches its binary logs for a replica's GTID. The receiver takes that for a lost network after
// its net timeout, and each new connection starts the search again. Only a second login can tell the two apart.

const (
	// NetTimeout is the receiver's net timeout in zero's settings, in seconds.
	NetTimeout = 2
	// The net timeouts during a search, and during one that outlasts the first. They are unusual numbers, so that an agent
	// recognises what its predecessor has left behind.
	searchTimeout     = 61
	longSearchTimeout = 601

	// suspectAfter is two missed heartbeats. It leaves time to raise the timeout before the receiver's next connection.
	suspectAfter = time.Second
	// lostAfter is a silence after which a receiver with NetTimeout has given up by itself.
	lostAfter = (NetTimeout + 1) * time.Second
	// lookEvery is the least time between two looks at a silent receiver, and so between two logins at its source.
	lookEvery = 500 * time.Millisecond
)

// hearing is a receiver as State last saw it.
type hearing struct {
	Replication           // zero: no receiver runs
	seen, moved time.Time // when that reading began; when a reading last differed from the one before
}

func (h hearing) silence() time.Duration { return h.seen.Sub(h.moved) }

// patience is the silence that is normal. MASTER_DELAY resets the heartbeat period to 1 s.
func (h hearing) patience() time.Duration {
	if h.OtherOptions != "" {
		return suspectAfter * 3 / 2
	}
	return suspectAfter
}

// sourceWatch is the memory of TendReceiver.
type sourceWatch struct {
	mu  sync.Mutex
	now hearing

	awaited atomic.Int64 // see aboutToReceive

	// Only TendReceiver uses these.
	looked  time.Time
	normal  bool // the variable is known to have no timeout of a search
	raised  bool // the receiver may be connecting with one
	cutOff  bool // the last connections to the source got no answer
	reached bool // its host has answered since the receiver fell silent
	former  int  // the variable before it was raised; 0: unknown
}

// saw takes a reading that began at asked.
func (w *sourceWatch) saw(r *Replication, asked time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	was := w.now
	w.now = hearing{seen: asked, moved: time.Now()}
	if !r.ReceiverRuns() {
		return
	}
	w.now.Replication = *r
	if r.Source() == was.Source() && r.Heartbeats == was.Heartbeats && r.SourceFile == was.SourceFile && r.ReadSourcePos == was.ReadSourcePos {
		w.now.moved = was.moved
	}
}

func (w *sourceWatch) last() hearing {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.now
}

// TendReceiver raises the net timeout while a silent source answers logins, and restores it afterwards. A connection keeps the
// timeout of its start, so TendReceiver also ends one whose source answers nothing, if may grants the role lock.
// It does no I/O while State sees the receiver advance. Calls must not overlap.
func (o *Roles) TendReceiver(ctx context.Context, may Turn) error {
	w := &o.source
	h := w.last()
	if h.seen.IsZero() || time.Since(w.looked) < lookEvery {
		return nil
	}
	if h.IORunning == "" || time.Since(h.moved) < h.patience() {
		w.raised, w.cutOff, w.reached = false, false, false
		return o.restoreTimeout(ctx)
	}
	if !h.Receiving() && !w.raised && w.normal {
		return o.hurryReceiver(ctx, h, may)
	}
	w.looked = time.Now()
	before, silent, err := o.stillSilent(ctx, h)
	if !silent {
		return err
	}
	failure := o.tryLogin(ctx, before)
	w.cutOff = time.Since(w.looked) > knockTimeout
	after, silent, err := o.stillSilent(ctx, before)
	if !silent {
		return err
	}
	waits := w.raised || before.Receiving() && after.Receiving()
	if waits && (failure == nil || Answered(failure)) {
		return o.raiseTimeout(ctx, after)
	}
	if err := o.restoreTimeout(ctx); err != nil {
		return err
	}
	if waits && networkFailed(failure) && after.silence() >= lostAfter {
		return o.reconnect(ctx, after, may, func(r *Replication) bool {
			o.s.Log.Warn("the source sends nothing and answers no login: connecting again", "source", r.Source(), "silence", after.silence())
			return true
		})
	}
	return nil
}

// stillSilent reads the receiver again, and reports whether nothing has arrived since h.
func (o *Roles) stillSilent(ctx context.Context, h hearing) (now hearing, silent bool, err error) {
	_, err = o.State(ctx)
	now = o.source.last()
	return now, err == nil && now.moved.Equal(h.moved), err
}

// tryLogin gives the source as long as a receiver would.
func (o *Roles) tryLogin(ctx context.Context, h hearing) error {
	ctx, cancel := context.WithTimeout(ctx, NetTimeout*time.Second)
	defer cancel()
	source, err := o.s.DialSource(ctx, h.SourceHost, h.SourcePort)
	if err != nil {
		return errors.Join(err, ctx.Err())
	}
	source.End()
	return nil
}

// networkFailed leaves out the agent's own troubles, such as an unreadable password or a failed lookup.
func networkFailed(err error) bool {
	_, dialing := errors.AsType[*net.OpError](err)
	_, lookup := errors.AsType[*net.DNSError](err)
	return !lookup && (dialing || errors.Is(err, context.DeadlineExceeded))
}

func ofSearch(timeout int) bool { return timeout == searchTimeout || timeout == longSearchTimeout }

func (o *Roles) raiseTimeout(ctx context.Context, h hearing) error {
	w, want := &o.source, searchTimeout
	if h.silence() > searchTimeout*time.Second/2 {
		want = longSearchTimeout
	}
	w.normal, w.raised = false, true
	return o.changeTimeout(ctx, "the source answers logins and sends nothing: giving it time to search its binary logs", func(now int) int {
		if !ofSearch(now) {
			w.former = now
		}
		return max(now, want)
	})
}

func (o *Roles) restoreTimeout(ctx context.Context) error {
	w := &o.source
	if w.normal {
		return nil
	}
	w.looked = time.Now()
	err := o.changeTimeout(ctx, "restored the receiver's net timeout", func(now int) int {
		if ofSearch(now) {
			return cmp.Or(w.former, NetTimeout)
		}
		return now
	})
	w.normal = err == nil
	return err
}

// changeTimeout sets the net timeout of the receiver's next connections, and logs a change with message. It takes no change lock,
// because Follow and CatchUp hold that while they wait for the source.
func (o *Roles) changeTimeout(ctx context.Context, message string, next func(now int) int) error {
	c, err := o.s.WorkSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	name := o.sql.NetTimeout
	text, err := c.Value(ctx, "read "+name, "SELECT @@global."+name)
	if err != nil {
		return err
	}
	now, err := strconv.Atoi(text)
	if err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	want := next(now)
	if want == now {
		return nil
	}
	if err := c.Exec(ctx, "set "+name, fmt.Sprintf("SET GLOBAL %s=%d", name, want)); err != nil {
		return err
	}
	o.s.Log.Info(message, name, want)
	return nil
}

// reconnect restarts the receiver, as its own timeout would. It leaves alone a receiver that an order has stopped (R19), and one
// without an applier, whose start would delete MariaDB's relay log (R27).
func (o *Roles) reconnect(ctx context.Context, h hearing, may Turn, needed func(*Replication) bool) error {
	ctx, release, err := may(ctx)
	if err != nil {
		return err
	}
	defer release()
	return o.s.Change(ctx, "reconnection", func(c *Session) error {
		r, err := c.Replica(ctx)
		if err != nil || r.Source() != h.Source() || !r.ReceiverRuns() || !r.Applying() || !needed(r) {
			return err
		}
		if err := o.steps.StopReceiver(ctx, c); err != nil {
			return err
		}
		o.source.raised = false
		return o.receiveAgain(ctx, c)
	})
}
