package stream

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"
)

const (
	maxIdle  = 256
	maxDials = 32
	// sweepEvery is the least time that a surplus connection stays idle. It is closed within twice that time.
	sweepEvery = 15 * time.Second
)

// PoolOptions says how a Pool gets connections. Exactly one field is set.
type PoolOptions struct {
	// Dial makes a connection.
	Dial func(context.Context) (*Conn, error)
	// Ask tells the peer to dial one connection, which arrives through Put.
	Ask func(context.Context) error
}

// Pool opens streams to one peer. It grows with demand, and closes connections that stay unused.
type Pool struct {
	opts   PoolOptions
	ctx    context.Context
	cancel context.CancelFunc
	dials  sync.WaitGroup

	mu      sync.Mutex
	idle    []*Conn // the most recently used comes last
	takers  queue   // opens that wait for a connection
	askers  queue   // dials that wait for Put
	dialing int
	warm    int
	sweeper *time.Timer // nil while there is nothing to sweep
}

type delivery struct {
	conn *Conn
	err  error
}

// queue holds the goroutines that wait for a connection, oldest first.
type queue []chan delivery

func (q *queue) join() chan delivery {
	place := make(chan delivery, 1)
	*q = append(*q, place)
	return place
}

func (q *queue) deliver(c *Conn, err error) bool {
	if len(*q) == 0 {
		return false
	}
	(*q)[0] <- delivery{c, err}
	*q = (*q)[1:]
	return true
}

// NewPool returns an empty pool.
func NewPool(opts PoolOptions) *Pool {
	p := &Pool{opts: opts}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	if opts.Dial == nil {
		p.opts.Dial = p.ask
	}
	return p
}

// SetWarm sets the number of idle connections that the pool keeps ready.
func (p *Pool) SetWarm(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.warm = min(n, maxIdle)
	p.fill(p.warm)
	p.planSweep()
}

// Put hands in a connection that Ask requested. It closes any other connection.
func (p *Pool) Put(c *Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.askers.deliver(c, nil) {
		c.Close()
	}
}

// Close closes the idle connections, cancels the dials and waits for them. Running streams and sent opens continue.
func (p *Pool) Close() {
	p.mu.Lock()
	p.cancel()
	if p.sweeper != nil {
		p.sweeper.Stop()
	}
	p.closeIdle(func(*Conn) bool { return true })
	for p.takers.deliver(nil, errPoolClosed) {
	}
	p.mu.Unlock()
	p.dials.Wait()
}

// take returns a connection that is not known to be dead.
func (p *Pool) take(ctx context.Context) (*Conn, error) {
	for ctx.Err() == nil {
		p.mu.Lock()
		if p.ctx.Err() != nil {
			p.mu.Unlock()
			return nil, errPoolClosed
		}
		last := len(p.idle) - 1
		if last < 0 {
			place := p.takers.join()
			p.fill(p.warm)
			p.mu.Unlock()
			return p.await(ctx, &p.takers, place)
		}
		c := p.idle[last]
		p.idle = slices.Delete(p.idle, last, last+1)
		p.fill(p.warm)
		p.mu.Unlock()
		if quiet(c.sock.tcp) {
			return c, nil
		}
		c.Close()
	}
	return nil, ctx.Err()
}

func (p *Pool) await(ctx context.Context, q *queue, place chan delivery) (*Conn, error) {
	select {
	case got := <-place:
		return got.conn, got.err
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(*q, place); i >= 0 {
		*q = slices.Delete(*q, i, i+1)
		return nil, fmt.Errorf("no connection to the peer: %w", context.Cause(ctx))
	}
	got := <-place
	return got.conn, got.err
}

// free takes back a connection that is closed or between two streams.
func (p *Pool) free(c *Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.store(c)
}

// dropIdle closes the connections that have been idle since before the given time.
func (p *Pool) dropIdle(before time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeIdle(func(c *Conn) bool { return c.idleSince.Before(before) })
}

func (p *Pool) dial() {
	ctx, cancel := context.WithTimeout(p.ctx, dialTimeout)
	defer cancel()
	c, err := p.opts.Dial(ctx)
	if err == nil {
		err = c.within(ctx, func() error {
			id, err := c.expect(kindReady)
			if err != nil {
				return err
			}
			c.id = connID(id)
			return c.splitRecords()
		})
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dialing--
	if err == nil {
		p.store(c)
	} else if len(p.takers) > p.dialing {
		p.takers.deliver(nil, err)
	}
	p.fill(0) // spare connections wait for the next sweep, so that a failing peer causes no loop
}

func (p *Pool) ask(ctx context.Context) (*Conn, error) {
	p.mu.Lock()
	place := p.askers.join()
	p.mu.Unlock()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if err := p.opts.Ask(ctx); err != nil {
		cancel(err)
	}
	return p.await(ctx, &p.askers, place)
}

// sweep closes surplus and dead connections, and replaces the warm ones.
func (p *Pool) sweep() {
	p.mu.Lock()
	defer p.mu.Unlock()
	surplus := len(p.idle) - p.warm
	p.closeIdle(func(c *Conn) bool {
		surplus--
		return surplus >= 0 && time.Since(c.idleSince) >= sweepEvery || !quiet(c.sock.tcp)
	})
	p.fill(p.warm)
	p.sweeper = nil
	p.planSweep()
}

// The methods below need p.mu.

func (p *Pool) store(c *Conn) {
	switch {
	case c.closed.Load() || p.ctx.Err() != nil || len(p.idle) >= maxIdle || c.r.Buffered()+len(c.sock.records.ahead) > 0 || c.stream == math.MaxUint32:
		c.Close()
	case !p.takers.deliver(c, nil):
		c.idleSince = time.Now()
		p.idle = append(p.idle, c)
		p.planSweep()
	}
}

// fill dials for each waiting open and for the missing spare connections.
func (p *Pool) fill(spare int) {
	for p.dialing < min(len(p.takers)+spare-len(p.idle), maxDials) && p.ctx.Err() == nil {
		p.dialing++
		p.dials.Go(p.dial)
	}
}

func (p *Pool) planSweep() {
	if p.sweeper == nil && p.warm+len(p.idle) > 0 && p.ctx.Err() == nil {
		p.sweeper = time.AfterFunc(sweepEvery, p.sweep)
	}
}

func (p *Pool) closeIdle(unwanted func(*Conn) bool) {
	p.idle = slices.DeleteFunc(p.idle, func(c *Conn) bool {
		if unwanted(c) {
			c.Close()
		}
		return c.closed.Load()
	})
}
