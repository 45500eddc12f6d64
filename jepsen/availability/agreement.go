package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// These times allow for those of docs/operate/notifications.md, and for an election.
const (
	statusEvery = 2 * time.Second
	// knownAfter is the time after which zero must know whether writes pass.
	knownAfter = 20 * time.Second
	// toldAfter is the time after which a message must have come.
	toldAfter = 45 * time.Second
	// From this many outages in an hour on, good news may wait for slowestNews.
	manyOutages, slowestNews = 4, 5*time.Minute + toldAfter
)

// history has the times of the application's acknowledged writes, in order.
type history []time.Time

// longestOutage is the longest time without writes in a period that ends at a moment.
func (h history) longestOutage(end time.Time, period time.Duration) time.Duration {
	return slices.Max(append(outages(h, end.Add(-period), end), 0))
}

// stopped reports whether no write has passed for so long that zero must know.
func (h history) stopped(at time.Time) bool { return h.longestOutage(at, knownAfter) == knownAfter }

// contradiction says how a status differs from what the clients had seen until it was answered.
func (h history) contradiction(s status, at time.Time) string {
	stops := slices.IndexFunc(s.Findings, func(f api.Finding) bool { return f.StopsWrites })
	switch {
	case s.Healthy && h.stopped(at):
		return fmt.Sprintf("zeroctl status is healthy, although no write has passed for %v", knownAfter)
	case stops >= 0 && h.longestOutage(at, knownAfter) < time.Second:
		return fmt.Sprintf("zeroctl status says that %s stops the writes, although they have passed for %v", s.Findings[stops].Kind, knownAfter)
	}
	return ""
}

// untrue reports whether a message differs from what the clients had seen when it was made.
func (h history) untrue(m message) bool {
	switch m.state() {
	case "no writes":
		return h.longestOutage(m.Time, toldAfter) < time.Second
	case "well", "degraded":
		return h.stopped(m.Time)
	}
	return false
}

// watchStatus compares zeroctl status with the clients until ctx ends. A status that nobody answers claims nothing.
func (l *life) watchStatus(ctx context.Context) {
	for sleep(ctx, statusEvery) == nil {
		var now status
		asked := time.Now()
		if l.ask(ctx, "status", &now) != nil {
			continue
		}
		text := l.app.history().contradiction(now, asked)
		if text != "" && !now.Healthy && sleep(ctx, statusEvery) != nil { // status may name an outage in its first second
			return
		}
		if text != "" && text == l.app.history().contradiction(now, time.Now()) {
			l.found(truth, "%s", text)
		}
	}
}

// checkMessages compares a step's messages with the clients, and waits for those that are due.
func (l *life) checkMessages(ctx context.Context, s step, began time.Time, c *cost) {
	silenced := s.has(func(t trouble) bool { return t.wholeSite }) // a dead site sends nothing
	owed := func(what string, is func(message) bool) error {
		if slices.ContainsFunc(l.inbox.since(began), is) {
			return nil
		}
		return fmt.Errorf("no message has told of %s", what)
	}
	if c.Failovers > 0 {
		l.awaitNews(ctx, toldAfter, func() error {
			return owed("the failover", func(m message) bool { return strings.Contains(m.Title, "failover") })
		})
	}
	if c.Pause > toldAfter.Seconds() && !silenced && l.lastState() != "no writes" {
		l.awaitNews(ctx, toldAfter, func() error {
			return owed(fmt.Sprintf("%.0f s without writes", c.Pause), func(m message) bool { return m.Urgent })
		})
	}
	outages := slices.DeleteFunc(l.inbox.since(time.Now().Add(-time.Hour)), func(m message) bool { return m.state() != "no writes" })
	if len(outages) < manyOutages {
		l.awaitNews(ctx, toldAfter, func() error { return l.newestSays("well", "degraded") })
	}
	for _, m := range l.inbox.since(began) {
		c.note("%s, a message: %s", m.Time.Format(time.TimeOnly), m.Title)
		if l.app.history().untrue(m) {
			l.found(truth, "the message %q differs from what the clients saw", m.Title)
		}
	}
}

func (l *life) awaitNews(ctx context.Context, within time.Duration, check func() error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	l.check(truth, testkit.Poll(ctx, lookEvery, func(context.Context) error { return check() }))
}

// lastState is what the newest message about availability has said. Without one, the group is well.
func (l *life) lastState() string {
	for _, m := range slices.Backward(l.inbox.since(time.Time{})) {
		if m.state() != "" {
			return m.state()
		}
	}
	return "well"
}

func (l *life) newestSays(states ...string) error {
	if last := l.lastState(); !slices.Contains(states, last) {
		return fmt.Errorf("the newest message says %q, although the fleet is whole and takes writes", last)
	}
	return nil
}
