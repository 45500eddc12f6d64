package health

import (
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// lookEvery is how often the leader runs the checks while nobody asks, so that a finding has its start before anybody reads it.
const lookEvery = 2 * time.Second

// newLeader is the time in which a leader still finds what began before its term.
const newLeader = 20 * time.Second

// onsets remembers when this leader first saw each finding.
type onsets struct {
	mu    sync.Mutex
	led   time.Time // start of the term; zero on a follower
	first map[identity]time.Time
}

// Lead implements feature.Feature. It dates the findings, and shows them to the event log.
func (r *Reporter) Lead(ctx context.Context, term uint64) {
	var recording sync.WaitGroup
	defer recording.Wait()
	recording.Go(func() { r.keepAbsences(ctx, term) })
	r.onsets.reset(r.Env.Now())
	defer r.onsets.reset(time.Time{})
	watch := r.Watch()
	for wait.Sleep(ctx, lookEvery) {
		watch(ctx, r.Findings())
	}
}

func (o *onsets) reset(led time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.led, o.first = led, nil
}

// lasted returns for how long this leader has seen a finding, which is 0 for a new one.
func (o *onsets) lasted(id identity, now time.Time) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	if at, seen := o.first[id]; seen {
		return now.Sub(at)
	}
	return 0
}

// date gives a start to each finding that has none, and forgets those that have cleared.
// What a leader finds by its first look may be older than its term.
func (o *onsets) date(list []api.Finding, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.led.IsZero() {
		return
	}
	first := make(map[identity]time.Time, len(list))
	for i, f := range list {
		at, seen := o.first[identityOf(f)]
		if !seen {
			at = now
		}
		first[identityOf(f)] = at
		if f.Since.IsZero() {
			list[i].Since, list[i].OrEarlier = at.UTC().Truncate(time.Second), at.Sub(o.led) < newLeader
		}
	}
	o.first = first
}
