package console

import (
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/progress"
)

const (
	// surveyEvery is how often a group's archive is read while somebody looks.
	// surveyStall ends a reading that makes no progress. It outlasts the wait for a storage that throttles.
	surveyEvery = 30 * time.Second
	surveyStall = 20 * time.Minute
)

// archiveReading is one reading of a group's archive.
type archiveReading struct {
	at      time.Time
	archive Archive
	err     error
}

// archives reads the backup storage in the background, because a storage can be slow. It reads only while somebody looks.
type archives struct {
	cfg      Config
	observer *observer
	demand   demand

	mu      sync.Mutex
	surveys map[string]archiveReading
}

func newArchives(cfg Config, o *observer) *archives {
	return &archives{cfg: cfg, observer: o, demand: demand{wakeup: newWakeup(), now: cfg.Now}, surveys: map[string]archiveReading{}}
}

func (a *archives) run(ctx context.Context) {
	for a.cfg.Storage != nil && a.demand.sleep(ctx, viewEvery) {
		if a.demand.shown() {
			a.round(ctx)
		}
	}
}

// round reads the archives that are due, one after the other.
func (a *archives) round(ctx context.Context) {
	known := map[string]archiveReading{}
	for _, g := range a.observer.snapshot().view.Groups {
		s, ok := a.of(g.Name)
		if now := a.cfg.Now(); ctx.Err() == nil && (!ok || since(now, s.at) >= surveyEvery) {
			ctx, cancel := progress.Watch(ctx, surveyStall)
			s.at = now
			s.archive, s.err = a.cfg.Storage(ctx, g.Name)
			if s.err != nil && ctx.Err() != nil {
				s.err = context.Cause(ctx)
			}
			cancel()
			a.mu.Lock()
			a.surveys[g.Name] = s
			a.mu.Unlock()
		}
		known[g.Name] = s
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.surveys = known
}

func (a *archives) of(group string) (archiveReading, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s, ok := a.surveys[group]
	return s, ok
}
