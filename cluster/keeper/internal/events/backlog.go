package events

import (
	"net"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/wait"
)

// paces gives each kind of event the longest pause between two of its log entries. The pause starts shorter than a round, and doubles
// while events keep coming, so that a flood costs few entries. Events of changes are written without a pause.
var paces = map[string]time.Duration{fsm.EventChange: 0, fsm.EventRoutine: time.Minute, fsm.EventRefusal: time.Minute, fsm.EventSections: 10 * time.Minute}

// Bounds of the events that wait. Further events are only counted.
const (
	maxChanges   = 100
	maxDistinct  = 16 // of any other kind; counted apart for callers with and without a certificate, so that the latter cannot displace the former
	maxPerSource = 8
)

// backlog holds the events that have no log entry of their own.
type backlog struct {
	wake chan struct{} // has a value after a change was added

	mu    sync.Mutex
	kinds map[string]*waiting
}

// waiting is the backlog of one kind.
type waiting struct {
	events []fsm.Event
	pause  time.Duration
	taken  time.Time // when events last left
}

func newBacklog() *backlog {
	b := &backlog{wake: make(chan struct{}, 1), kinds: map[string]*waiting{}}
	for kind := range paces {
		b.kinds[kind] = new(waiting)
	}
	return b
}

// add queues an event, or counts it in one that is alike.
func (b *backlog) add(e fsm.Event) {
	b.put(e)
	if e.Cause.Kind == fsm.EventChange {
		select {
		case b.wake <- struct{}{}:
		default:
		}
	}
}

// put is add without the wake-up.
func (b *backlog) put(e fsm.Event) {
	e.Count = max(e.Count, 1)
	c := &e.Cause
	if host, _, err := net.SplitHostPort(c.From); err == nil && c.Kind != fsm.EventChange {
		c.From = host // each attempt may come from another port
	}
	for _, text := range []*string{&c.Role, &c.Name, &c.From, &c.Request, &c.Subject, &c.Detail, &e.Outcome} {
		*text = clip.Marked(*text, fsm.MaxEventText)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	w := b.kinds[c.Kind]
	if w.count(e) {
		return
	}
	if w.full(e.Cause) {
		rest := fsm.Cause{Kind: c.Kind, Request: "Others", Detail: "too many different events at once: these are only counted"}
		if e = (fsm.Event{Cause: rest, Time: e.Time, Outcome: "counted", Count: e.Count}); w.count(e) {
			return
		}
	}
	w.events = append(w.events, e)
}

// count adds e to an event that is alike, if one waits.
func (w *waiting) count(e fsm.Event) bool {
	i := slices.IndexFunc(w.events, func(o fsm.Event) bool { return o.Cause == e.Cause && o.Outcome == e.Outcome && o.Code == e.Code })
	if i >= 0 {
		w.events[i].Count += e.Count
		w.events[i].Time = min(w.events[i].Time, e.Time)
	}
	return i >= 0
}

func (w *waiting) full(c fsm.Cause) bool {
	if c.Kind == fsm.EventChange {
		return len(w.events) >= maxChanges
	}
	distinct, fromSource := 0, 0
	for _, o := range w.events {
		if o.Cause.Proved == c.Proved {
			distinct++
			if o.Cause.From == c.From {
				fromSource++
			}
		}
	}
	return distinct >= maxDistinct || fromSource >= maxPerSource
}

// take removes the events of a kind, if its pause is over.
func (b *backlog) take(kind string, now time.Time) []fsm.Event {
	b.mu.Lock()
	defer b.mu.Unlock()
	w := b.kinds[kind]
	since := now.Sub(w.taken)
	if len(w.events) == 0 || since < w.pause {
		return nil
	}
	if since > 2*w.pause+2*round { // it was quiet
		w.pause = 0
	}
	events := w.events
	w.events, w.taken, w.pause = nil, now, wait.Backoff{Min: round / 2, Max: paces[kind]}.After(w.pause)
	return events
}
