package remotewrite

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cluster/keeper/monitor/history"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	maxSamples = 2000 // in one request
	firstPause = 50 * time.Millisecond
	maxPause   = 10 * time.Second
	maxWait    = 5 * time.Minute // bounds Retry-After
	warnEvery  = time.Minute
)

// Queue is the history in the order of arrival. See [history.Store].
type Queue interface {
	Cursor(ctx context.Context) (history.Cursor, error)
	Next(ctx context.Context, after history.Cursor) (history.Batch, error)
	SaveCursor(ctx context.Context, c history.Cursor) error
}

// Sender moves values from a queue to a receiver. It is a prometheus.Collector.
type Sender struct {
	*metrics
	receiver *receiver
	queue    Queue
	state    func() *fsm.State
	log      hclog.Logger
	warned   map[string]time.Time // by message
	progress

	patience, maxReviewPause time.Duration // tests shorten them
}

// progress is what the sender knows during one term.
type progress struct {
	order       order
	holds       holds
	read, saved history.Cursor
	stored      uint64 // requests that the receiver took
	streak      int    // unexplained failures in a row
}

// New checks the configuration and its files. It does not contact the receiver.
func New(c Config, queue Queue, state func() *fsm.State, log hclog.Logger) (*Sender, error) {
	r, err := newReceiver(c, log)
	if err != nil {
		return nil, err
	}
	return &Sender{
		metrics: newMetrics(), receiver: r, queue: queue, state: state, log: log, warned: map[string]time.Time{},
		patience: patience, maxReviewPause: maxPause,
	}, nil
}

// Run sends until ctx ends. Only the leader calls Run, and calls must not overlap.
func (s *Sender) Run(ctx context.Context) {
	defer s.receiver.client.CloseIdleConnections()
	defer s.arrived.Store(nil)
	var read history.Cursor
	if !s.retry(ctx, "remote write cannot read its cursor", func() (err error) {
		read, err = s.queue.Cursor(ctx)
		return err
	}) {
		return
	}
	s.progress = progress{order: newOrder(s.state()), holds: holds{}, read: read, saved: read}
	pauses := wait.Backoff{Min: firstPause, Max: s.maxReviewPause}
	for ctx.Err() == nil {
		if len(s.holds) == 0 {
			pauses.Reset()
			s.forward(ctx, ctx)
			continue
		}
		reading, stop := context.WithTimeout(ctx, pauses.Next())
		for !s.holds.full() && reading.Err() == nil {
			s.forward(ctx, reading)
		}
		<-reading.Done()
		stop()
		released, ok := s.review(ctx)
		if !ok {
			return
		}
		s.saveCursor(ctx)
		if released {
			pauses.Reset()
		}
	}
}

// forward delivers the markers of ended series, and the next batch unless reading ends before there is one.
func (s *Sender) forward(ctx, reading context.Context) {
	batch, ok := s.next(reading)
	state := s.state()
	if !s.deliverAll(ctx, s.order.ended(state, s.read)) || !ok {
		return
	}
	s.arrived.Store(cmp.Or(s.holds.oldest(), new(batch.Next.Time().Add(-batch.Skew))))
	if batch.Lost {
		s.gaps.Inc()
		s.warn("the history dropped values before remote write sent them; raise --history-max-size or --history-max-age")
	}
	if s.deliverAll(ctx, s.order.samples(state, batch, s.read, s.count)) {
		s.read = batch.Next
		s.saveCursor(ctx)
	}
}

// saveCursor records how far all samples are stored or dropped. It gives up only when ctx ends.
func (s *Sender) saveCursor(ctx context.Context) {
	done := s.holds.limit(s.read)
	if done != s.saved && s.retry(ctx, "remote write cannot save its cursor", func() error { return s.queue.SaveCursor(ctx, done) }) {
		s.saved = done
	}
	s.arrived.Store(s.holds.oldest())
}

// retry repeats a call until it succeeds. It returns false if ctx ends first.
func (s *Sender) retry(ctx context.Context, problem string, call func() error) bool {
	pauses := wait.Backoff{Min: firstPause, Max: maxPause}
	for pause := firstPause; ; pause = pauses.After(pause) {
		err := call()
		if err == nil || ctx.Err() != nil {
			return err == nil
		}
		s.failures.Inc()
		s.warn(problem, "error", err)
		if refused, ok := errors.AsType[*refusal](err); ok {
			pause = max(pause, min(refused.wait, maxWait))
		}
		if !wait.Sleep(ctx, pause) {
			return false
		}
	}
}

// warn logs each message at most once in warnEvery.
func (s *Sender) warn(message string, args ...any) {
	if time.Since(s.warned[message]) >= warnEvery {
		s.warned[message] = time.Now()
		s.log.Warn(message, args...)
	}
}
