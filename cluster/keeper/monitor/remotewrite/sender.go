package remotewrite

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cluster/keeper/monitor/history"
	"github.com/zerokeeper/zero/fsm"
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
}

// New checks the configuration and its files. It does not contact the receiver.
func New(c Config, queue Queue, state func() *fsm.State, log hclog.Logger) (*Sender, error) {
	r, err := newReceiver(c, log)
	if err != nil {
		return nil, err
	}
	return &Sender{newMetrics(), r, queue, state, log, map[string]time.Time{}}, nil
}

// Run sends until ctx ends. Only the leader calls Run, and calls must not overlap.
func (s *Sender) Run(ctx context.Context) {
	defer s.receiver.client.CloseIdleConnections()
	var batch history.Batch
	if !s.retry(ctx, "remote write cannot read its cursor", func() (err error) {
		batch.Next, err = s.queue.Cursor(ctx)
		return err
	}) {
		return
	}
	series := &order{newest: map[uint64]int64{}}
	for {
		after := batch.Next
		read := s.retry(ctx, "remote write cannot read the history", func() (err error) {
			batch, err = s.queue.Next(ctx, after)
			return err
		})
		if !read || !s.forward(ctx, series, batch) {
			return
		}
	}
}

// forward delivers a batch and moves the cursor. It returns false if ctx ends first.
func (s *Sender) forward(ctx context.Context, series *order, batch history.Batch) bool {
	s.arrived.Store(new(batch.Next.Time().Add(-batch.Skew)))
	defer s.arrived.Store(nil)
	if batch.Lost {
		s.gaps.Inc()
		s.warn("the history dropped values before remote write sent them; raise --history-max-size or --history-max-age")
	}
	samples := series.samples(s.state(), batch.Values, time.Now().Add(batch.Skew), s.count)
	// The oldest samples go first, because Prometheus measures a sample's age from its newest sample of any series.
	slices.SortFunc(samples, byTime)
	for part := range slices.Chunk(samples, maxSamples) {
		if !s.deliver(ctx, part) {
			return false
		}
	}
	return s.retry(ctx, "remote write cannot save its cursor", func() error { return s.queue.SaveCursor(ctx, batch.Next) })
}

func byTime(a, b sample) int { return cmp.Compare(a.ms, b.ms) }

// deliver sends samples, which are sorted by time, until each is stored or permanently refused.
// It returns false if ctx ends first.
func (s *Sender) deliver(ctx context.Context, samples []sample) bool {
	if len(samples) == 0 {
		return true
	}
	var refused *refusal
	if !s.retry(ctx, "remote write fails; the values wait in the history", func() (err error) {
		refused, err = s.offer(ctx, samples)
		return err
	}) {
		return false
	}
	first, lost := samples[0], len(samples)
	switch {
	case refused == nil:
		s.count(resultSent, len(samples))
		return true
	case refused.divisible() && len(samples) > 1:
		return s.deliver(ctx, samples[:len(samples)/2]) && s.deliver(ctx, samples[len(samples)/2:])
	case refused.tooOld():
		// The receiver's limit is unknown. Steps of a sixteenth of the age reach that limit in few requests.
		lost, _ = slices.BinarySearchFunc(samples, sample{ms: first.ms + max((time.Now().UnixMilli()-first.ms)/16, 1000)}, byTime)
	}
	s.count(resultRefused, lost)
	s.warn("the receiver of remote write refuses values", "values", lost, "first_host", first.item.Host, "first_itemid", first.item.ID, "error", refused)
	return s.deliver(ctx, samples[lost:])
}

// offer sends samples once. It returns a refusal that is permanent, or an error that is worth a retry.
func (s *Sender) offer(ctx context.Context, samples []sample) (*refusal, error) {
	err := s.receiver.post(ctx, samples)
	refused, ok := errors.AsType[*refusal](err)
	if !ok || !refused.permanent() {
		return nil, err
	}
	if !refused.tooOld() && !refused.divisible() {
		// A wrong URL can give status 400 too. The samples are not to blame if an empty request also fails.
		if err := s.receiver.post(ctx, nil); err != nil {
			return nil, err
		}
	}
	return refused, nil
}

// retry repeats a call until it succeeds. It returns false if ctx ends first.
func (s *Sender) retry(ctx context.Context, problem string, call func() error) bool {
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		err := call()
		if err == nil || ctx.Err() != nil {
			return err == nil
		}
		s.failures.Inc()
		s.warn(problem, "error", err)
		if refused, ok := errors.AsType[*refusal](err); ok {
			pause = max(pause, min(refused.wait, maxWait))
		}
		select {
		case <-ctx.Done():
			return false
		case <-time.After(pause):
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
