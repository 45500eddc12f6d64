package console

import (
	"context"
	"sync"
	"time"
)

const (
	// surveyEvery is how often a group's archive is read while somebody looks. surveyTimeout bounds one reading.
	surveyEvery   = 30 * time.Second
	surveyTimeout = 2 * time.Minute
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
			ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
			s.at = now
			s.archive, s.err = a.cfg.Storage(ctx, g.Name)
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
