package transport

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// steady is the age from which a command connection's end counts as a new
// failure and resets the back-off.
const steady = time.Second

var (
	errMoved      = errors.New("the keeper does not lead any more")
	errOtherRoute = errors.New("the leader answers over another route")
)

// link is the one command connection of link mode.
type link struct {
	client *Client
	search search

	mu      sync.Mutex
	inv     *wire.Invoker // nil while there is none
	address string
	changed chan struct{} // closed when inv changes
	failure error         // why inv is nil
	over    bool          // Run has returned

	calls map[*wire.Invoker]int // calls in flight by connection, streams excepted; a replaced connection stays open for them
}

// Run keeps one command connection to the leader; this is link mode. Run
// follows the leader and redials a lost connection with jittered back-off.
// Calls use that connection meanwhile, and any NotLeader answer moves it.
// OnConnect is called for each connection. Run returns ctx's error, or
// ErrClientClosed after Close.
func (c *Client) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(c.ctx, cancel)
	defer stop()
	l := &link{client: c, search: search{client: c}, changed: make(chan struct{}), calls: make(map[*wire.Invoker]int)}
	if !c.link.CompareAndSwap(nil, l) {
		return errors.New("run client: already running")
	}

	pause := pace{backoff: wait.Backoff{Min: c.cfg.BackoffMin, Max: c.cfg.BackoffMax}}
	hops := 0
	for ctx.Err() == nil {
		began := time.Now()
		followed, err := l.once(ctx)
		if ctx.Err() != nil {
			break
		}
		if time.Since(began) > steady {
			pause.lost(time.Now())
			hops = 0
		}
		c.cfg.Logger.Debug("no command connection", "reason", err)
		l.set(nil, "", err)
		if hops++; followed && hops <= maxHops {
			continue
		}
		hops = 0
		l.search.rest(ctx, pause.pause(time.Now()))
	}
	l.search.stop()
	c.link.Store(nil)
	l.end()
	if c.ctx.Err() != nil {
		return ErrClientClosed
	}
	return ctx.Err()
}

// command is a command connection.
type command struct {
	connection
	route
	leaderless chan struct{} // signals a NoLeader answer
	moved      chan bool     // signals a NotLeader answer; true if the answer named the leader
}

// once makes one connection and holds it, and its successors, while they are usable. followed means that the keeper named a
// leader, which the caller tries at once.
func (l *link) once(ctx context.Context) (followed bool, err error) {
	cmd, followed, err := l.seek(ctx)
	ctx, cancel := context.WithCancel(ctx)
	var serving sync.WaitGroup
	defer serving.Wait()
	defer cancel()
	for cmd != nil {
		cmd, followed, err = l.hold(ctx, cmd, &serving)
	}
	return followed, err
}

// connect makes a command connection, if the keeper leads. overlaps says that the present connection stays open for a while.
func (l *link) connect(ctx context.Context, r route, overlaps bool) (_ *command, followed bool, err error) {
	c, address := l.client, r.address
	moved, leaderless := make(chan bool, 1), make(chan struct{}, 1)
	cfg := c.cfg.Invoker
	observe := cfg.OnError
	cfg.OnError = func(inv *wire.Invoker, e *api.Error) {
		if observe != nil {
			observe(inv, e)
		}
		if e.Code == api.NoLeader {
			select {
			case leaderless <- struct{}{}:
			default:
			}
		}
		if e.Code == api.NotLeader {
			// Retire before the refused call returns. A retry over the closing
			// connection would have an unknown outcome.
			l.retire(inv)
			_, ok := c.guide.follow(address, hintOf(e), time.Now())
			select {
			case moved <- ok:
			default:
			}
		}
	}
	conn, err := c.connect(ctx, r, greeting{wire.Meta{}.With(api.MetaConnectionType, wire.ConnectionCommand), overlaps}, cfg)
	if err != nil {
		if ctx.Err() == nil {
			c.dialFailed(address, err)
			if hint := hintOf(err); hint.Address != "" {
				return nil, c.guide.known().Address == hint.Address, err
			}
		}
		return nil, false, err
	}
	if answer := conn.hello; answer.MemberID != "" && answer.Leader.ID != answer.MemberID {
		conn.inv.Stop(nil)
		_, ok := c.guide.follow(address, answer.Leader, time.Now())
		return nil, ok, fmt.Errorf("%s: %w", address, api.ErrNotLeader)
	}
	c.guide.leads(address, conn.hello.Leader)
	return &command{conn, r, leaderless, moved}, false, nil
}

// hold uses the connection until it ends, moves, has a successor, or OnConnect gives it up. A replaced connection is phased out
// within ctx and serving.
func (l *link) hold(ctx context.Context, cmd *command, serving *sync.WaitGroup) (next *command, followed bool, err error) {
	using, cancel := context.WithCancel(ctx)
	var user sync.WaitGroup
	defer user.Wait()
	defer cancel()
	l.search.stop()
	l.client.noteRoute(cmd.route)
	successor, address := make(chan *command), cmd.address
	if cmd.via != nil { // an endpoint may be another address of the leader, and the only one within reach
		cmd.outdated = l.client.untilDirect(cmd.route, cmd.outdated, func(at string) { address = at }, append(l.client.Endpoints(), address)...)
	}
	serving.Go(func() {
		reason := cmd.serve(ctx, func(context.Context) { l.replace(using, address, successor) })
		l.client.cfg.Logger.Debug("command connection ended", "address", cmd.address, "reason", reason)
	})
	l.set(cmd.inv, cmd.address, nil)
	gaveUp := make(chan error, 1)
	if onConnect := l.client.cfg.OnConnect; onConnect != nil {
		user.Go(func() {
			if err := onConnect(using, cmd.inv, cmd.hello.Leader); err != nil {
				gaveUp <- err
			}
		})
	}
	next, followed, err = l.await(ctx, cmd, successor, gaveUp)
	if next != nil {
		serving.Go(func() { phaseOut(ctx, cmd.inv, func() bool { return l.count(cmd.inv, 0) > 0 }) })
		return next, false, nil
	}
	l.set(nil, "", err)
	cmd.inv.Stop(nil)
	return nil, followed, fmt.Errorf("command connection to %s: %w", cmd.address, err)
}

// await returns a connection's successor, or why the connection must end. It searches for another route while the keeper is
// silent, and after it has said that it knows no leader: that keeper may be cut off from the next one.
func (l *link) await(ctx context.Context, cmd *command, successor <-chan *command, gaveUp <-chan error) (_ *command, followed bool, _ error) {
	silent, leaderless := silence{inv: cmd.inv, roundTrip: cmd.roundTrip}, false
	look := time.NewTimer(quiet)
	defer look.Stop()
	for {
		select {
		case next := <-successor:
			return next, false, nil
		case <-ctx.Done():
			return nil, false, ctx.Err()
		case <-cmd.inv.Done():
			l.client.connectionLost(cmd.address, cmd.inv.Err())
			return nil, false, cmd.inv.Err()
		case followed = <-cmd.moved:
			return nil, followed, errMoved
		case err := <-gaveUp:
			select {
			case followed = <-cmd.moved:
			default:
			}
			return nil, followed, err
		case <-cmd.leaderless:
			leaderless = true
		case <-look.C:
			look.Reset(silent.look())
		case r := <-l.search.found:
			if silent.lasts() || r.member != cmd.hello.MemberID {
				offer(l.search.found, r)
				return nil, true, errOtherRoute
			}
			r.discard()
			leaderless = false
		}
		switch {
		case silent.lasts():
			l.search.start(0)
		case leaderless:
			l.search.start(slowDial)
		default:
			l.search.stop()
		}
	}
}

// replace makes the successor of an outdated connection, which serves until then.
func (l *link) replace(ctx context.Context, address string, successor chan<- *command) {
	for pause := (wait.Backoff{Min: l.client.cfg.BackoffMin, Max: overlap}); ; {
		var next *command
		err := l.client.anyRoute(ctx, address, func(ctx context.Context, r route) (err error) {
			next, _, err = l.connect(ctx, r, true)
			return err
		})
		if err == nil {
			select {
			case successor <- next:
			case <-ctx.Done():
				next.inv.Stop(nil)
			}
			return
		}
		if !wait.Sleep(ctx, wait.Jitter(pause.Next())) {
			return
		}
	}
}

// set publishes the connection, or why there is none.
func (l *link) set(inv *wire.Invoker, address string, failure error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.inv, l.address, l.failure = inv, address, failure
	close(l.changed)
	l.changed = make(chan struct{})
}

// retire takes inv out of use.
func (l *link) retire(inv *wire.Invoker) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.inv == inv {
		l.inv, l.address, l.failure = nil, "", errMoved
	}
}

// end wakes the waiting calls, which then use the pool.
func (l *link) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.inv, l.over = nil, true
	close(l.changed)
}

// current is the connection, nil while there is none.
func (l *link) current() (*wire.Invoker, string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.inv, l.address
}

// wait blocks until there is a connection.
func (l *link) wait(ctx context.Context) (*wire.Invoker, error) {
	for {
		l.mu.Lock()
		inv, changed, failure, over := l.inv, l.changed, l.failure, l.over
		l.mu.Unlock()
		if over {
			return nil, fmt.Errorf("%w: the command connection is given up", wire.ErrNotSent)
		}
		if inv != nil && inv.Err() == nil {
			return inv, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			if failure == nil {
				failure = errors.New("not connected yet")
			}
			return nil, fmt.Errorf("%w: no command connection: %w (%w)", wire.ErrNotSent, ctx.Err(), failure)
		}
	}
}

// attempt sends r over the connection.
func (l *link) attempt(ctx context.Context, r *request) (*wire.Response, error) {
	inv, err := l.wait(ctx)
	if err != nil {
		return nil, err
	}
	r.reached = true
	if r.taker == nil {
		l.count(inv, 1)
		defer l.count(inv, -1)
	}
	return r.send(ctx, inv)
}

// count changes the number of a connection's calls, and returns it.
func (l *link) count(inv *wire.Invoker, by int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := l.calls[inv] + by
	l.calls[inv] = n
	if n == 0 {
		delete(l.calls, inv)
	}
	return n
}
