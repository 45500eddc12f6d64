package main

import (
	"fmt"
	"slices"
	"time"
)

// promise names a check of a life.
type promise string

const (
	rowsKept   promise = "rows"
	oneWriter  promise = "one writer"
	noPerson   promise = "no person"
	remedies   promise = "remedies"
	completes  promise = "commands"
	truth      promise = "status and messages"
	chosen     promise = "choices"
	usualCost  promise = "cost"
	equalData  promise = "equal data"
	growth     promise = "growth"
	harness    promise = "the harness"
	mostInFind         = 1500 // bytes
)

// find is a broken promise.
type find struct {
	Promise promise `json:"check"`
	Text    string  `json:"text"`
}

// found adds a find to the running step, unless it has that one.
func (l *life) found(p promise, format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := find{p, fmt.Sprintf("%.*s", mostInFind, fmt.Sprintf(format, args...))}
	if !slices.Contains(l.finds, f) {
		l.finds = append(l.finds, f)
	}
}

func (l *life) check(p promise, err error) {
	if err != nil {
		l.found(p, "%v", err)
	}
}

// judgeRecovery allows no call for a person. Every fault of a life ends, and no disk is lost beside another fault, so none of the
// guarantees' cases that need a person arises.
func (l *life) judgeRecovery(c *cost) {
	if c.Calls > 0 {
		l.found(noPerson, "the fleet was not whole %v after the fault; its longest pause was %.0f s", l.patience, c.Pause)
	}
	if c.Calls > 1 || c.FailedRemedies > 0 {
		l.found(remedies, "%d printed commands have failed, and a person was called %d times", c.FailedRemedies, c.Calls)
	}
}

func (l *life) judgeRows(s step, c *cost) {
	if c.Lost+c.Surplus > 0 {
		l.found(rowsKept, "%d ACKNOWLEDGED ROWS ARE LOST, and %d are doubled or were refused", c.Lost, c.Surplus)
	}
	// A proxy that is cut off may read old rows, for reads_without_lease.
	if stale := l.app.staleReads.Swap(0); stale > 0 && !s.has(func(t trouble) bool { return t.timed }) {
		l.found(rowsKept, "%d reads have missed an acknowledged row", stale)
	}
}

// judgeCost applies what a single action may cost a fleet of three servers. make availability judges the times.
func (l *life) judgeCost(s step, at roles, began time.Time, c cost) {
	if s.amid.kind != nil || !l.layout.is("three") {
		return
	}
	if s.command != nil && s.command.reboots {
		down, _ := aim(s.trouble, at, roles{})
		if s.wholeSite {
			down = l.hosts
		}
		c.Errors = l.app.errorsBeside(down, began)
	}
	for _, reason := range excess(s, c, l.inbox.since(began)) {
		l.found(usualCost, "%s", reason)
	}
}

func excess(s step, c cost, sent []message) (reasons []string) {
	if s.command == nil {
		c.Calls = 0 // judgeRecovery has them
		same := c
		same.Aborted = 0
		return breaches(s.trouble, c, same, 0)
	}
	if s.command.loses || s.during != nil {
		return nil
	}
	if c.Failovers+c.Kills > 0 {
		reasons = append(reasons, fmt.Sprintf("planned work has cost %d failovers and %d killed servers", c.Failovers, c.Kills))
	}
	if c.Errors > 0 {
		reasons = append(reasons, fmt.Sprintf("planned work has cost the clients %d errors", c.Errors))
	}
	if i := slices.IndexFunc(sent, func(m message) bool { return m.Urgent && m.Event != "over" }); i >= 0 && !s.wholeSite {
		reasons = append(reasons, fmt.Sprintf("planned work has paged: %s", sent[i].Title))
	}
	return reasons
}
