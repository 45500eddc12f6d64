package main

import (
	"fmt"
	"time"
)

const (
	// defaultAllowance is how much longer than the plain server the fleet may be without writes.
	defaultAllowance = 2 * time.Second
	// shortestOutage is the least time between two acknowledgements that counts as time without writes.
	shortestOutage = 250 * time.Millisecond
	// voidingStall is the stall of the machine from which a trouble proves nothing. It is well below a lease and the allowance.
	voidingStall = 500 * time.Millisecond
)

// cost is what a trouble did to one side. Times are in seconds.
type cost struct {
	NoWrites      float64  `json:"secondsWithoutWrites"`
	NoWritesAfter float64  `json:"secondsWithoutWritesAfterTrouble"`
	Recovery      float64  `json:"secondsUntilWhole"` // from the trouble's end
	Writes        int      `json:"acknowledgedWrites"`
	Errors        int      `json:"errors"`
	Kills         int      `json:"kills"` // of a server, without those that are the trouble
	Clones        int      `json:"clones"`
	Failovers     int      `json:"failovers"`
	Calls         int      `json:"callsForAPerson"`
	Lost          int      `json:"lostRows"`
	Notes         []string `json:"notes,omitempty"`
}

func (c *cost) note(format string, args ...any) {
	c.Notes = append(c.Notes, fmt.Sprintf(format, args...))
}

func (c *cost) add(d cost) {
	c.NoWrites += d.NoWrites
	c.NoWritesAfter += d.NoWritesAfter
	c.Recovery += d.Recovery
	c.Writes += d.Writes
	c.Errors += d.Errors
	c.Kills += d.Kills
	c.Clones += d.Clones
	c.Failovers += d.Failovers
	c.Calls += d.Calls
	c.Lost += d.Lost
}

type verdict string

const (
	passed verdict = "ok"
	broken verdict = "BROKEN"
	void   verdict = "void"
)

// outcome is a trouble that was played.
type outcome struct {
	Trouble    string   `json:"trouble"`
	Fleet      cost     `json:"fleet"`
	Plain      cost     `json:"plain"`
	Stall      float64  `json:"longestStallSeconds"`
	Unfinished bool     `json:"unfinished,omitempty"` // the run ended during it
	Repeated   bool     `json:"repeated,omitempty"`   // it was void, and the next outcome replaces it
	Verdict    verdict  `json:"verdict"`
	Reasons    []string `json:"reasons,omitempty"`
}

// judge compares an outcome with the bounds of its kind. No stall excuses a lost row.
func judge(k *kind, o outcome, allowance time.Duration) (verdict, []string) {
	switch {
	case o.Fleet.Lost+o.Plain.Lost > 0:
		return broken, []string{fmt.Sprintf("ACKNOWLEDGED ROWS ARE LOST: %d in the fleet, %d on the plain server", o.Fleet.Lost, o.Plain.Lost)}
	case o.Stall >= voidingStall.Seconds():
		return void, []string{fmt.Sprintf("the machine stalled for %.1f s", o.Stall)}
	case o.Plain.Calls > 0:
		return void, []string{"the plain server needed a person, so its time is no measure"}
	case o.Unfinished && o.Fleet.Calls > 0:
		return broken, []string{"the fleet needed a person, and the run ended during this trouble"}
	case o.Unfinished:
		return void, []string{"the run ended during this trouble"}
	}
	if reasons := breaches(k, o.Fleet, o.Plain, allowance); len(reasons) > 0 {
		return broken, reasons
	}
	return passed, nil
}

func breaches(k *kind, fleet, plain cost, allowance time.Duration) (reasons []string) {
	longer := fleet.NoWrites - plain.NoWrites
	if k.bound == afterReturn {
		longer = fleet.NoWritesAfter - plain.NoWritesAfter
	}
	for _, rule := range []struct {
		breached bool
		reason   string
	}{
		{k.bound != unbounded && longer > allowance.Seconds(), fmt.Sprintf("%.1f s longer without writes than the plain server; %v are allowed", longer, allowance)},
		{k.bound != unbounded && fleet.Clones > 0, "a passing trouble cost a clone"},
		{k.steady && fleet.Kills > 0, "a sound server was killed"},
		{k.steady && fleet.Failovers > 0, "a sound primary was replaced"},
		{k.gap && !k.steady && fleet.Kills > fleet.Failovers, "a server was killed that no failover had replaced"},
		{fleet.Calls > 0, "the fleet needed a person to become whole and armed"},
	} {
		if rule.breached {
			reasons = append(reasons, rule.reason)
		}
	}
	return reasons
}

// withoutWrites sums the outages between two moments. The acknowledgements are in order.
func withoutWrites(acks []time.Time, from, to time.Time) (sum time.Duration) {
	last := from
	reach := func(at time.Time) {
		if gap := at.Sub(last); gap >= shortestOutage {
			sum += gap
		}
		last = at
	}
	for _, at := range acks {
		if at.After(from) && at.Before(to) {
			reach(at)
		}
	}
	reach(to)
	return sum
}

// missing returns the acknowledged ids that a server does not have.
func missing(acknowledged []int64, has map[int64]bool) (ids []int64) {
	for _, id := range acknowledged {
		if !has[id] {
			ids = append(ids, id)
		}
	}
	return ids
}

func exitCode(reports []report, err error) int {
	code := 0
	if err != nil {
		code = 2
	}
	for _, r := range reports {
		for _, o := range r.Outcomes {
			if o.Verdict == broken {
				return 1
			}
			if o.Verdict == void && !o.Repeated {
				code = 2
			}
		}
	}
	return code
}
