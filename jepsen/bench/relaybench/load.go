package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/cli/bench"
	"github.com/zerokeeper/zero/jepsen/bench/gauge"
)

const (
	warmup   = 200 * time.Millisecond // before each load is measured
	patience = 30 * time.Second       // for one step of the setup
)

// load is a number of workers. Each worker opens one connection after another.
type load struct {
	workers int
	ask     byte
	unit    string
	scale   float64 // of the count, to get the unit
}

var loads = map[string]load{
	"bulk_1":   {1, askFlood, "MB/s", 1e-6},
	"bulk_4":   {4, askFlood, "MB/s", 1e-6},
	"short":    {16, askOnce, "connections/s", 1},
	"pingpong": {16, askEcho, "round trips/s", 1},
	"latency":  {1, askEcho, "round trips/s", 1},
}

// seen is one load on one route.
type seen struct {
	Rate  float64 `json:"rate"`
	P50MS float64 `json:"p50_ms,omitempty"`
	P99MS float64 `json:"p99_ms,omitempty"`
	Cores float64 `json:"cores"` // that the route's processes used
}

// tally counts bytes or exchanges, once the warmup is over.
type tally struct {
	on      atomic.Bool
	count   atomic.Int64
	latency bench.Histogram
}

// run sends the load over a route.
func (l load) run(ctx context.Context, r route, duration time.Duration) (seen, error) {
	var workers sync.WaitGroup
	defer workers.Wait()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	t := new(tally)
	for range l.workers {
		workers.Go(func() {
			for ctx.Err() == nil {
				if err := l.visit(ctx, r, t); err != nil {
					fail(err)
				}
			}
		})
	}
	before, err := r.usedAfter(ctx, warmup)
	if err != nil {
		return seen{}, err
	}
	began := time.Now()
	t.on.Store(true)
	after, err := r.usedAfter(ctx, duration)
	if err != nil {
		return seen{}, err
	}
	count, seconds := float64(t.count.Load()), time.Since(began).Seconds()
	if count == 0 {
		return seen{}, errors.New("nothing arrived")
	}
	ms := func(q float64) float64 { return t.latency.Quantile(q).Seconds() * 1000 }
	return seen{Rate: count * l.scale / seconds, P50MS: ms(0.5), P99MS: ms(0.99), Cores: (after - before).Seconds() / seconds}, nil
}

// visit is one connection of the load.
func (l load) visit(ctx context.Context, r route, t *tally) error {
	began := time.Now()
	request := bytes.Repeat([]byte{l.ask}, messageSize)
	c, err := r.open(ctx, request)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if l.ask == askFlood {
		return t.swallow(c)
	}
	for {
		if err := expect(c, request); err != nil {
			return err
		}
		if t.on.Load() {
			t.count.Add(1)
			t.latency.Add(time.Since(began))
		}
		if l.ask == askOnce {
			_, err := io.Copy(io.Discard, c) // the target's close must arrive too
			return err
		}
		began = time.Now()
		if _, err := c.Write(request); err != nil {
			return err
		}
	}
}

// swallow counts the bytes of a flood.
func (t *tally) swallow(c net.Conn) error {
	block := make([]byte, blockSize)
	for {
		n, err := c.Read(block)
		if err != nil {
			return err
		}
		if t.on.Load() {
			t.count.Add(int64(n))
		}
	}
}

// expect reads the echo of a request.
func expect(c net.Conn, request []byte) error {
	echo := make([]byte, len(request))
	if _, err := io.ReadFull(c, echo); err != nil {
		return fmt.Errorf("read the echo: %w", err)
	}
	if !bytes.Equal(echo, request) {
		return fmt.Errorf("the echo of %q is %q", request, echo)
	}
	return nil
}

// route is a way to the target.
type route struct {
	addr   string
	prefix []byte // opens each connection
	pids   []int  // of the processes that relay
}

// open connects and sends the first request.
func (r route) open(ctx context.Context, request []byte) (net.Conn, error) {
	c, err := (&net.Dialer{KeepAlive: -1}).DialContext(ctx, "tcp", r.addr)
	if err != nil {
		return nil, err
	}
	if _, err := c.Write(slices.Concat(r.prefix, request)); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// reach returns a connection on which the target has answered.
func (r route) reach(ctx context.Context) (net.Conn, error) {
	request := bytes.Repeat([]byte{askEcho}, messageSize)
	c, err := r.open(ctx, request)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(c.SetReadDeadline(time.Now().Add(patience)), expect(c, request)); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// usedAfter waits, and then returns the processor time of the route's processes.
func (r route) usedAfter(ctx context.Context, wait time.Duration) (sum time.Duration, err error) {
	select {
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	case <-time.After(wait):
	}
	for _, pid := range r.pids {
		used, err := gauge.ProcessorTime(pid)
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}
