package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// Limits of a load.
const (
	MaxClients = 10_000    // a keeper takes no more connections
	MaxKeys    = 1_000_000 // a key has six digits
)

const (
	dialsAtOnce = 32                     // connections being made
	errorPause  = 10 * time.Millisecond  // after a failed request
	dialPause   = 100 * time.Millisecond // before each attempt to reconnect
	liveEvery   = time.Second
)

// Conn is one client's connection. A request fails on its own timeout, or when Dial's context ends. An error
// answer is a *Refused. After any other error the load closes the connection and dials again.
type Conn interface {
	Put(key, value []byte) error
	Get(key []byte) error
	Close() error
}

// Load describes a benchmark.
type Load struct {
	Dial     func(ctx context.Context) (Conn, error)
	Clients  int
	Size     int           // random bytes per value
	Keys     int           // number of keys, picked at random
	Reads    int           // percent of the requests that are gets
	Warmup   time.Duration // not measured
	Duration time.Duration // measured
}

// Check validates the parameters.
func (l *Load) Check() error {
	switch {
	case l.Clients < 1 || l.Clients > MaxClients:
		return fmt.Errorf("%d clients: want 1 to %d", l.Clients, MaxClients)
	case l.Keys < 1 || l.Keys > MaxKeys:
		return fmt.Errorf("%d keys: want 1 to %d", l.Keys, MaxKeys)
	case l.Size < 0:
		return fmt.Errorf("values of %d bytes: want 0 or more", l.Size)
	case l.Reads < 0 || l.Reads > 100:
		return fmt.Errorf("%d percent reads: want 0 to 100", l.Reads)
	case l.Warmup < 0 || l.Duration <= 0:
		return fmt.Errorf("a warm-up of %v and a duration of %v: want 0 or more, and more than 0", l.Warmup, l.Duration)
	}
	return nil
}

// KeySize is the length of a key in bytes: KeyPrefix and six digits.
const KeySize = len(KeyPrefix) + 6

// KeyPrefix begins every key.
const KeyPrefix = "zero-bench"

// setKey writes n into the digits of key, which has KeySize bytes.
func setKey(key []byte, n int) {
	for i := KeySize - 1; i >= len(KeyPrefix); i-- {
		key[i] = byte('0' + n%10)
		n /= 10
	}
}

// run is a load under way.
type run struct {
	*Load
	put, get    Histogram
	errors      kinds
	conns       []Conn
	from, until time.Time // the measured period
}

// Run connects all clients, writes every key once if the load reads, warms up and measures. It calls live, if not
// nil, every second. An error means that the load did not start or was cut short. The report counts failed
// requests.
func (l *Load) Run(ctx context.Context, live func(Progress)) (*Report, error) {
	if err := l.Check(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := &run{Load: l, conns: make([]Conn, l.Clients)}
	defer r.hangUp()
	if err := r.each(dialsAtOnce, func(i int) (err error) {
		r.conns[i], err = l.Dial(ctx)
		return err
	}); err != nil {
		return nil, fmt.Errorf("connect %d clients: %w", l.Clients, err)
	}
	if l.Reads > 0 {
		if err := r.each(l.Clients, r.fill); err != nil {
			return nil, fmt.Errorf("write the keys to be read: %w", err)
		}
	}
	r.from = time.Now().Add(l.Warmup)
	r.until = r.from.Add(l.Duration)
	done := make(chan struct{})
	var watcher sync.WaitGroup
	if live != nil {
		watcher.Go(func() { r.tell(live, done) })
	}
	err := r.each(l.Clients, func(i int) error { return r.client(ctx, i) })
	close(done)
	watcher.Wait()
	if err != nil {
		return nil, err
	}
	return r.report(), nil
}

// each runs fn for every client, at most limit at a time. It starts no more after the first error, and returns
// that error.
func (r *run) each(limit int, fn func(client int) error) error {
	var next atomic.Int64
	var failure atomic.Pointer[error]
	var wg sync.WaitGroup
	for range min(limit, r.Clients) {
		wg.Go(func() {
			for i := int(next.Add(1)) - 1; i < r.Clients && failure.Load() == nil; i = int(next.Add(1)) - 1 {
				if err := fn(i); err != nil {
					failure.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	wg.Wait()
	if err := failure.Load(); err != nil {
		return *err
	}
	return nil
}

func (r *run) hangUp() {
	for _, c := range r.conns {
		if c != nil {
			_ = c.Close() // the measurement is over
		}
	}
}

// fill writes the client's share of the keys.
func (r *run) fill(client int) error {
	key, value := []byte(KeyPrefix+"000000"), r.value(client)
	for n := client; n < r.Keys; n += r.Clients {
		setKey(key, n)
		if err := r.conns[client].Put(key, value); err != nil {
			return err
		}
	}
	return nil
}

// value is what a client writes.
func (r *run) value(client int) []byte {
	random := rand.New(rand.NewPCG(uint64(client), 0))
	value := make([]byte, r.Size)
	for i := range value {
		value[i] = byte(random.Uint32())
	}
	return value
}

// client sends one request after the other until the end.
func (r *run) client(ctx context.Context, client int) error {
	key, value := []byte(KeyPrefix+"000000"), r.value(client)
	random := rand.New(rand.NewPCG(uint64(client), 1))
	for begin := time.Now(); begin.Before(r.until); {
		if err := ctx.Err(); err != nil {
			return err
		}
		setKey(key, random.IntN(r.Keys))
		var err error
		latencies := &r.put
		if r.Reads > 0 && random.IntN(100) < r.Reads {
			latencies = &r.get
			err = r.conns[client].Get(key)
		} else {
			err = r.conns[client].Put(key, value)
		}
		end := time.Now()
		counts := !end.Before(r.from) && !end.After(r.until)
		if err == nil {
			if counts {
				latencies.Add(end.Sub(begin))
			}
			begin = end
			continue
		}
		if counts {
			r.errors.add(err)
		}
		if err := r.mend(ctx, client, err); err != nil {
			return err
		}
		begin = time.Now()
	}
	return nil
}

// mend pauses after an error and redials a lost connection. It fails only when ctx ends.
func (r *run) mend(ctx context.Context, client int, err error) error {
	if _, refused := errors.AsType[*Refused](err); refused {
		wait.Sleep(ctx, errorPause)
		return ctx.Err()
	}
	_ = r.conns[client].Close() // it is broken
	for time.Now().Before(r.until) {
		if !wait.Sleep(ctx, dialPause) {
			return ctx.Err()
		}
		conn, err := r.Dial(ctx)
		if err == nil {
			r.conns[client] = conn
			return nil
		}
		r.errors.add(err)
	}
	return nil
}
