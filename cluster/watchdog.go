package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/transport/wait"
)

const (
	watchLooks     = 20 // checks per DiskTimeout
	snapshotFactor = 10 // a call of the snapshot store may take this many DiskTimeouts, because it syncs a whole file
)

// ErrDiskHung is reported by [Node.Fatal] when a store call does not return. Do
// not Close the node, which would wait for that call. Shut the connections down
// and exit.
var ErrDiskHung = fmt.Errorf("%w: the disk hangs", ErrStore)

// watchdog times the running store calls.
//
// A hung call blocks raft's main loop, but not its heartbeats. A leader on a
// hung disk would thus prevent an election (hashicorp/raft #503). The watchdog
// stops the node, which closes every Raft connection.
//
// Calls age only while the watchdog runs, so SIGSTOP or a suspended machine
// does not count as a hung disk.
type watchdog struct {
	limit  time.Duration
	report func(error)

	mu    sync.Mutex
	next  uint64
	calls map[uint64]*storeCall
	last  map[string]time.Duration // each operation's latest duration
}

// storeCall is a call in flight.
type storeCall struct {
	op    string
	limit time.Duration
	start time.Time
	age   time.Duration // how long the call has run, without the time in which the process was suspended
}

func newWatchdog(limit time.Duration, report func(error)) *watchdog {
	return &watchdog{limit: limit, report: report, calls: make(map[uint64]*storeCall), last: make(map[string]time.Duration)}
}

// begin registers a call and returns the id for end. A limit of 0 means
// DiskTimeout. A nil watchdog does nothing.
func (w *watchdog) begin(op string, limit time.Duration) uint64 {
	if w == nil {
		return 0
	}
	if limit == 0 {
		limit = w.limit
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.next++
	w.calls[w.next] = &storeCall{op: op, limit: limit, start: time.Now()}
	return w.next
}

func (w *watchdog) end(id uint64) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if c := w.calls[id]; c != nil {
		w.last[c.op] = time.Since(c.start)
		delete(w.calls, id)
	}
}

// run checks the calls until ctx ends or it reports a hung call.
func (w *watchdog) run(ctx context.Context) {
	step := w.limit / watchLooks
	before := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait.UntilTick(step)):
		}
		now := time.Now()
		if err := w.look(now, min(now.Sub(before), 2*step)); err != nil {
			w.report(err)
			return
		}
		before = now
	}
}

// look ages each call by passed, up to its real duration. It returns an error
// if a call has reached its limit.
func (w *watchdog) look(now time.Time, passed time.Duration) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.calls {
		c.age = min(c.age+passed, now.Sub(c.start))
		if c.age >= c.limit {
			return fmt.Errorf("%w: %q has run for %v (at most %v is allowed). Look at the disk: the kernel's log, its fill, its latency", ErrDiskHung, c.op, now.Sub(c.start).Round(time.Millisecond), c.limit)
		}
	}
	return nil
}

// longest is how long the oldest running call has run.
func (w *watchdog) longest() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	var most time.Duration
	for _, c := range w.calls {
		most = max(most, time.Since(c.start))
	}
	return most
}

// Describe and Collect make the watchdog a prometheus.Collector.
func (w *watchdog) Describe(out chan<- *prometheus.Desc) {
	out <- runningDesc
	out <- lastDesc
}

var (
	runningDesc = prometheus.NewDesc("zero_cluster_store_running_seconds", "How long the oldest call of the store that has not come back has run; 0 when none runs.", nil, nil)
	lastDesc    = prometheus.NewDesc("zero_cluster_store_last_seconds", "How long the last call of each operation of the store took.", []string{"operation"}, nil)
)

// Collect implements prometheus.Collector.
func (w *watchdog) Collect(out chan<- prometheus.Metric) {
	out <- prometheus.MustNewConstMetric(runningDesc, prometheus.GaugeValue, w.longest().Seconds())
	w.mu.Lock()
	defer w.mu.Unlock()
	for op, took := range w.last {
		out <- prometheus.MustNewConstMetric(lastDesc, prometheus.GaugeValue, took.Seconds(), op)
	}
}
