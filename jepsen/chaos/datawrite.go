package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/jepsen/chaos/dbclient"
	"github.com/zerokeeper/zero/jepsen/check"
)

const (
	dataWriters   = 8
	dataPause     = 12 * time.Millisecond  // of a client between two writes, on average
	easedPause    = 150 * time.Millisecond // added to that pause while the writers are eased
	writeTimeout  = 6 * time.Second        // of one write: longer than any failover
	directTimeout = 15 * time.Second       // the same past the proxies: longer than a shutdown
	loginTimeout  = 2 * time.Second
	dataTable     = dataDatabase + ".writes"
	pooledWrites  = 20 // of one session with the pool on, on average
	reconnectWait = 50 * time.Millisecond
)

// Writers are clients that write through the proxies until they are stopped. Each holds one connection; even ones write
// single statements, odd ones transactions of two rows. Nothing is sent twice.
type Writers struct {
	data    *Data
	history *check.DBHistory
	last    atomic.Int64 // id of a write
	acked   atomic.Int64
	eased   atomic.Bool // the clients write at a fraction of their rate
	cancel  context.CancelFunc
	wg      sync.WaitGroup

	mu     sync.Mutex
	newest map[string]time.Duration // by proxy: start of the newest acknowledged write
	err    error                    // why the history is incomplete
	lost   string                   // the lost primary, as check.Writer names it
	since  time.Duration
	other  time.Duration // when another server first acknowledged a write; 0: not yet
}

// startWriters starts n clients, spread over the proxies.
func (d *Data) startWriters(ctx context.Context, n int, pause time.Duration) *Writers {
	ctx, cancel := context.WithCancel(ctx)
	w := &Writers{data: d, history: &d.run.Writes, cancel: cancel, newest: map[string]time.Duration{}}
	for i := range n {
		c := &writer{
			writers: w, number: i, rand: d.run.newRand(), proxy: d.Proxies[i%len(d.Proxies)], transactions: i%2 == 1,
		}
		w.wg.Go(func() { c.loop(ctx, pause) })
	}
	return w
}

// bypassProxies adds a client that writes to the servers themselves, and tries the next one after each error. Only such a client gets
// the false OK of a MySQL server's shutdown.
func (w *Writers) bypassProxies(ctx context.Context) (stop func()) {
	return w.addDirect(ctx, dataPause, &writer{timeout: directTimeout})
}

// addDirect starts clients that have no proxy.
func (w *Writers) addDirect(ctx context.Context, pause time.Duration, clients ...*writer) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for i, c := range clients {
		c.writers, c.number, c.rand = w, dataWriters+i, w.data.run.newRand()
		running.Go(func() { c.loop(ctx, pause) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// stop waits for the writes in flight.
func (w *Writers) stop() error {
	w.cancel()
	w.wg.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// Acked is how many writes were acknowledged so far.
func (w *Writers) Acked() int64 { return w.acked.Load() }

// saw notes an acknowledged write.
func (w *Writers) saw(write check.DBWrite) {
	w.acked.Add(1)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.newest[write.Proxy] = max(w.newest[write.Proxy], write.Call)
	if by := check.Writer(write.GTID); by != "" && by != w.lost && write.Return > w.since && (w.other == 0 || write.Return < w.other) {
		w.other = write.Return
	}
}

// awaitOther starts watching for the first write that a server other than lost acknowledges after since.
func (w *Writers) awaitOther(lost string, since time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lost, w.since, w.other = lost, since, 0
}

// otherAcked is when another server first acknowledged a write.
func (w *Writers) otherAcked() (time.Duration, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.other == 0 {
		return 0, errors.New("no other server has acknowledged a write")
	}
	return w.other, nil
}

// lastAcked is when the newest of a proxy's acknowledged writes was begun.
func (w *Writers) lastAcked(proxy string) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.newest[proxy]
}

type writer struct {
	writers      *Writers
	number       int
	rand         *rand.Rand
	proxy        *ProxyHost    // nil: the client bypasses the proxies
	server       int           // without a proxy: the index of the server
	pinned       bool          // it stays with that server
	timeout      time.Duration // of a write without a proxy
	transactions bool
	conn         *dbclient.Conn
}

func (c *writer) loop(ctx context.Context, pause time.Duration) {
	defer c.drop()
	for ctx.Err() == nil {
		if c.conn == nil {
			if err := c.connect(ctx); err != nil {
				wait(ctx, reconnectWait)
				continue
			}
		}
		// Let a write in flight finish, so that its outcome is known.
		c.writers.data.run.clientPause.RLock()
		c.once(context.WithoutCancel(ctx))
		c.writers.data.run.clientPause.RUnlock()
		if c.proxy != nil && c.writers.data.run.features.Pool && c.rand.IntN(pooledWrites) == 0 {
			c.drop() // a busy client would keep its server connection for good, and leave the pool unused
		}
		wait(ctx, pause/2+time.Duration(c.rand.Int64N(int64(pause))))
		if c.writers.eased.Load() {
			wait(ctx, easedPause)
		}
	}
}

func (c *writer) drop() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// route returns the name and the address of the client's peer, and the timeout of a write.
func (c *writer) route() (name, address string, timeout time.Duration) {
	if c.proxy == nil {
		h := c.writers.data.Hosts[c.server]
		return h.Name(), h.Addr(), c.timeout
	}
	return c.proxy.Name(), c.proxy.MySQL(), writeTimeout
}

func (c *writer) connect(ctx context.Context) error {
	if !c.pinned {
		c.server = (c.server + 1) % len(c.writers.data.Hosts)
	}
	_, address, _ := c.route()
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	conn, err := dbclient.Dial(ctx, dbclient.Config{Addr: address, User: dataUser, Password: dataSecret, Database: dataDatabase})
	if err != nil {
		return err
	}
	if err := conn.TrackCommits(ctx); err != nil {
		conn.Close()
		return err
	}
	c.conn = conn
	return nil
}

// once sends one write and records its outcome.
func (c *writer) once(ctx context.Context) {
	peer, _, timeout := c.route()
	w := check.DBWrite{ID: c.writers.last.Add(1), Parts: 1, Client: c.number, Proxy: peer}
	if c.transactions {
		w.Parts = 2
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	w.Call = c.writers.data.run.Timeline.Since()
	gtid, outcome, err := c.write(ctx, w)
	w.Return = c.writers.data.run.Timeline.Since()
	w.GTID, w.Outcome = gtid, outcome
	if err != nil {
		w.Error = err.Error()
		c.drop()
	} else if c.proxy != nil {
		c.writers.saw(w)
	}
	if err := c.writers.history.Add(w); err != nil {
		c.writers.mu.Lock()
		c.writers.err = err
		c.writers.mu.Unlock()
	}
}

// write sends a write. An error before the last statement is a definite failure.
func (c *writer) write(ctx context.Context, w check.DBWrite) (gtid string, outcome check.Outcome, err error) {
	insert := func(part int) string { return fmt.Sprintf("INSERT INTO writes (id, part) VALUES (%d, %d)", w.ID, part) }
	last := insert(1)
	if c.transactions {
		for _, sql := range []string{"BEGIN", insert(1), insert(2)} {
			if _, err := c.conn.Exec(ctx, sql); err != nil {
				return "", check.Failed, err
			}
		}
		last = "COMMIT"
	}
	ok, err := c.conn.Exec(ctx, last)
	if err != nil {
		return "", decided(err), err
	}
	return ok.GTID(), check.OK, nil
}

// refusals are the errors which guarantee that a COMMIT or an autocommit statement had no effect.
var refusals = map[uint16]bool{
	1040: true, // too many connections
	1203: true, // too many of this user
	1205: true, // lock wait timeout
	1213: true, // deadlock
	1290: true, // read-only; the proxy's hold timeout
	1429: true, // the proxy did not reach the primary: nothing was executed
	1836: true, // read-only
}

// decided classifies the last statement's error. Anything except a known refusal is in doubt.
func decided(err error) check.Outcome {
	if e, answered := errors.AsType[*dbclient.Error](err); answered && refusals[e.Code] {
		return check.Failed
	}
	return check.Unknown
}
