package monitor

import (
	"crypto/rand"
	"encoding/hex"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/zabbix"
)

// maxResults limits the task results that wait. The server expires a task that gets no result.
const maxResults = 1000

// outbox builds reports. A record stays in the outbox until the server acknowledges a report with that record.
type outbox struct {
	buffer  *buffer
	session string // within a session, the server skips the ids that it has seen
	refresh time.Duration

	mu            sync.Mutex
	availability  notices[zabbix.Availability]
	registrations notices[zabbix.Registration] // without Clock
	results       []zabbix.Task
}

func newOutbox(b *buffer, refresh time.Duration) *outbox {
	var session [16]byte
	_, _ = rand.Read(session[:]) // never fails
	return &outbox{buffer: b, session: hex.EncodeToString(session[:]), refresh: refresh}
}

// announce replaces the availability of the interfaces, and the hosts to register.
func (o *outbox) announce(availability []zabbix.Availability, registrations []zabbix.Registration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.availability, o.registrations = o.availability.replaced(availability), o.registrations.replaced(registrations)
}

func (o *outbox) refuse(task zabbix.Task, resultType int, reason string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.results) < maxResults {
		o.results = append(o.results, zabbix.Task{Type: resultType, Clock: time.Now().Unix(), ParentID: task.ParentID, Status: -1, Info: reason})
	}
}

// taskReport returns a report with only the task results.
func (o *outbox) taskReport(now time.Time) *zabbix.Message {
	o.mu.Lock()
	defer o.mu.Unlock()
	return &zabbix.Message{Tasks: slices.Clone(o.results), Clock: now.Unix(), NS: int32(now.Nanosecond())}
}

// report returns the records that wait. It includes values only with upload.
func (o *outbox) report(now time.Time, upload bool) *zabbix.Message {
	m := o.taskReport(now)
	m.Session = o.session
	if upload {
		var more bool
		if m.History, more = o.buffer.peek(); more {
			// The server holds back nodata() triggers while a proxy reports a backlog.
			m.More, m.ProxyDelay = 1, max(0, now.Unix()-m.History[len(m.History)-1].Clock)
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	m.Availability, m.Registrations = o.availability.due(now), o.registrations.due(now)
	for i := range m.Registrations {
		m.Registrations[i].Clock = now.Unix()
	}
	return m
}

func (o *outbox) acknowledge(report *zabbix.Message, now time.Time) {
	if n := len(report.History); n > 0 {
		o.buffer.acknowledge(report.History[n-1].ID)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, a := range report.Availability {
		o.availability.postpone(a, now.Add(o.refresh))
	}
	for _, r := range report.Registrations {
		r.Clock = 0
		o.registrations.postpone(r, now.Add(o.refresh))
	}
	o.results = slices.DeleteFunc(o.results, func(t zabbix.Task) bool { return slices.Contains(report.Tasks, t) })
}

// notices holds current facts, each with the time of its next report.
// Facts are repeated, because the server acknowledges and ignores them until it has cached the interface or the registration's action.
type notices[T comparable] map[T]time.Time

func (n notices[T]) replaced(facts []T) notices[T] {
	next := make(notices[T], len(facts))
	for _, fact := range facts {
		next[fact] = n[fact]
	}
	return next
}

func (n notices[T]) due(now time.Time) (facts []T) {
	for fact, next := range n {
		if !next.After(now) && len(facts) < maxBatch {
			facts = append(facts, fact)
		}
	}
	return facts
}

func (n notices[T]) postpone(fact T, until time.Time) {
	if _, current := n[fact]; current {
		n[fact] = until
	}
}
