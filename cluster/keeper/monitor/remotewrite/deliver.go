package remotewrite

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// burst is how many requests in a row may get an unexplained failure before the sender pauses.
	// The search for one sample among maxSamples needs 12.
	burst = 32
	// maxProbeSpan bounds how far a sample may be sent ahead of older ones. Prometheus allows an hour.
	maxProbeSpan = 10 * time.Minute
)

// deliverAll sends samples in any order. It returns false if ctx ends first.
func (s *Sender) deliverAll(ctx context.Context, samples []sample) bool {
	// The oldest samples go first, because Prometheus measures a sample's age from its newest sample of any series.
	slices.SortFunc(samples, byTime)
	for part := range slices.Chunk(samples, maxSamples) {
		if !s.deliver(ctx, part) {
			return false
		}
	}
	return true
}

// deliver sends samples, which are sorted by time, until each is stored, refused for good, or held.
// A receiver may discard a whole request because of one sample, so deliver halves a refused request.
// It returns false if ctx ends first.
func (s *Sender) deliver(ctx context.Context, samples []sample) bool {
	if samples = s.holds.divert(samples); len(samples) == 0 {
		return true
	}
	refused, ok := s.send(ctx, samples)
	if !ok || refused == nil {
		return ok
	}
	if refused.unexplained() && s.streak%burst == 0 && !wait.Sleep(ctx, wait.Backoff{Min: firstPause, Max: maxPause}.At(s.streak/burst)) {
		return false
	}
	switch n := len(samples); {
	case n == 1 && refused.unexplained():
		s.hold(samples[0], refused)
		return true
	case n == 1:
		s.drop(samples, refused)
		return true
	case refused.tooOld() && distinctSeries(samples) == 1:
		// The receiver's limit is unknown. Steps of a sixteenth of the age reach that limit in few requests.
		first := samples[0].ms
		lost, _ := slices.BinarySearchFunc(samples, sample{ms: first + max((time.Now().UnixMilli()-first)/16, 1000)}, byTime)
		s.drop(samples[:lost], refused)
		return s.deliver(ctx, samples[lost:])
	case refused.tooOld() && distinctSeries(samples) == n && samples[n-1].ms-samples[0].ms <= maxProbeSpan.Milliseconds():
		return s.deliverNewestFirst(ctx, samples)
	}
	return s.deliverHalves(ctx, samples)
}

func (s *Sender) deliverHalves(ctx context.Context, samples []sample) bool {
	return s.deliver(ctx, samples[:len(samples)/2]) && s.deliver(ctx, samples[len(samples)/2:])
}

// deliverNewestFirst gets through an outdated backlog quickly: if the newest sample is too old, so are all.
// No two samples may be of one series.
func (s *Sender) deliverNewestFirst(ctx context.Context, samples []sample) bool {
	last := len(samples) - 1
	switch refused, ok := s.send(ctx, samples[last:]); {
	case !ok:
		return false
	case refused == nil:
		return s.deliverHalves(ctx, samples[:last])
	case refused.tooOld():
		s.drop(samples, refused)
		return true
	}
	return s.deliverHalves(ctx, samples)
}

func distinctSeries(samples []sample) int {
	items := map[uint64]bool{}
	for _, v := range samples {
		items[v.item.ID] = true
	}
	return len(items)
}

// drop gives samples up.
func (s *Sender) drop(samples []sample, cause *refusal) {
	s.count(resultRefused, len(samples))
	first := samples[0].item
	s.warn("the receiver of remote write refuses values", "values", len(samples), "first_host", first.Host, "first_itemid", first.ID, "error", cause)
}

// send repeats a request while the receiver is out of service. The refusal is nil if the receiver stored the samples.
// ok is false if ctx ends first.
func (s *Sender) send(ctx context.Context, samples []sample) (refused *refusal, ok bool) {
	ok = s.retry(ctx, "remote write fails; the values wait in the history", func() (err error) {
		refused, err = s.offer(ctx, samples)
		return err
	})
	return refused, ok
}

// offer sends samples once. It returns a refusal that the samples may have caused, or an error that is worth a retry.
func (s *Sender) offer(ctx context.Context, samples []sample) (*refusal, error) {
	err := s.receiver.post(ctx, samples)
	refused, ok := errors.AsType[*refusal](err)
	switch {
	case err == nil:
		s.count(resultSent, len(samples))
		s.streak, s.stored = 0, s.stored+1
		return nil, nil
	case !ok:
		return nil, err
	case refused.explained():
		return refused, nil
	case refused.unexplained():
		if s.streak++; s.streak == 1 { // most such failures pass by themselves
			return nil, err
		}
	case !refused.permanent():
		return nil, err
	}
	// A wrong URL or an outage can give these statuses too. The samples are not to blame if an empty request also fails.
	if err := s.receiver.post(ctx, nil); err != nil {
		s.streak = 0
		return nil, err
	}
	if refused.unexplained() {
		s.failures.Inc()
	}
	return refused, nil
}
