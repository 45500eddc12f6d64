package main

import (
	"fmt"
	"slices"
	"time"
)

const (
	// defaultAllowance is how much longer than the plain server the fleet may be without writes.
	defaultAllowance = 2 * time.Second
	// waitingAllowance is the least allowance where the fleet does best to wait for its primary.
	waitingAllowance = 3 * time.Second
	// shortestOutage is the least time between two acknowledgements that counts as time without writes.
	shortestOutage = 250 * time.Millisecond
	// voidingStall is the stall of the machine from which a trouble proves nothing. It is well below a lease and the allowance.
	voidingStall = 500 * time.Millisecond
)

// cost is what a trouble did to one side. Times are in seconds.
type cost struct {
	NoWrites       float64  `json:"secondsWithoutWrites"`
	NoWritesAfter  float64  `json:"secondsWithoutWritesAfterTrouble"`
	Pause          float64  `json:"longestPauseSeconds"`
	Recovery       float64  `json:"secondsUntilWhole"` // from the trouble's end
	Writes         int      `json:"acknowledgedWrites"`
	Errors         int      `json:"errors"`
	Aborted        int      `json:"abortedLongWork"`
	Kills          int      `json:"kills"` // of a server, without those that are the trouble
	Clones         int      `json:"clones"`
	Failovers      int      `json:"failovers"`
	Calls          int      `json:"callsForAPerson"`
	Lost           int      `json:"lostRows"`
	Surplus        int      `json:"doubledOrRefusedRows"`
	FailedRemedies int      `json:"failedRemedies"`
	Notes          []string `json:"notes,omitempty"`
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
	c.Pause = max(c.Pause, d.Pause)
	c.Aborted += d.Aborted
	c.Kills += d.Kills
	c.Clones += d.Clones
	c.Failovers += d.Failovers
	c.Calls += d.Calls
	c.Lost += d.Lost
	c.Surplus += d.Surplus
	c.FailedRemedies += d.FailedRemedies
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

// judge compares an outcome with the bounds of its trouble. No stall excuses a lost row.
func judge(t trouble, o outcome, allowance time.Duration) (verdict, []string) {
	switch {
	case o.Fleet.Lost+o.Plain.Lost > 0:
		return broken, []string{fmt.Sprintf("ACKNOWLEDGED ROWS ARE LOST: %d in the fleet, %d on the plain server", o.Fleet.Lost, o.Plain.Lost)}
	case o.Fleet.Surplus > 0:
		return broken, []string{fmt.Sprintf("%d ROWS ARE DOUBLED, OR WERE REFUSED", o.Fleet.Surplus)}
	case o.Stall >= voidingStall.Seconds():
		return void, []string{fmt.Sprintf("the machine stalled for %.1f s", o.Stall)}
	case o.Plain.Calls > 0:
		return void, []string{"the plain server needed a person, so its time is no measure"}
	case o.Unfinished && o.Fleet.Calls > 0:
		return broken, []string{"the fleet needed a person, and the run ended during this trouble"}
	case o.Unfinished:
		return void, []string{"the run ended during this trouble"}
	}
	if reasons := breaches(t, o.Fleet, o.Plain, allowance); len(reasons) > 0 {
		return broken, reasons
	}
	return passed, nil
}

func breaches(t trouble, fleet, plain cost, allowance time.Duration) (reasons []string) {
	longer := fleet.NoWrites - plain.NoWrites
	if t.bound == afterReturn {
		longer = fleet.NoWritesAfter - plain.NoWritesAfter
	}
	// While the replicas lag, none is better off than the primary.
	waits := t.spares || t.during == duringLag
	if waits {
		allowance = max(allowance, waitingAllowance)
	}
	// The same trouble without long work judges the time.
	timed := t.bound != unbounded && t.during != duringDump && t.during != duringAlter
	sound := t.steady || waits
	dumpGoesOn := t.during == duringDump && t.gap && fleet.Failovers == 0
	for _, rule := range []struct {
		breached bool
		reason   string
	}{
		{timed && longer > allowance.Seconds(), fmt.Sprintf("%.1f s longer without writes than the plain server; %v are allowed", longer, allowance)},
		{t.bound != unbounded && fleet.Clones > 0, "a passing trouble cost a clone"},
		{sound && fleet.Kills > 0, "a sound server was killed"},
		{t.steady && fleet.Failovers > 0, "a sound primary was replaced"},
		{t.gap && !sound && fleet.Kills > fleet.Failovers, "a server was killed that no failover had replaced"},
		{dumpGoesOn && fleet.Aborted > plain.Aborted, "the dump was aborted although the primary stayed"},
		{fleet.Calls > 0, "the fleet needed a person to become whole and armed"},
	} {
		if rule.breached {
			reasons = append(reasons, rule.reason)
		}
	}
	return reasons
}

// withoutWrites sums the outages between two moments.
func withoutWrites(acks []time.Time, from, to time.Time) (sum time.Duration) {
	for _, outage := range outages(acks, from, to) {
		sum += outage
	}
	return sum
}

// outages lists the times without writes between two moments. The acknowledgements are in order.
func outages(acks []time.Time, from, to time.Time) (list []time.Duration) {
	last := from
	reach := func(at time.Time) {
		if gap := at.Sub(last); gap >= shortestOutage {
			list = append(list, gap)
		}
		last = at
	}
	for _, at := range acks {
		if at.After(from) && at.Before(to) {
			reach(at)
		}
	}
	reach(to)
	return list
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
		verdicts := r.verdicts()
		if slices.Contains(verdicts, broken) {
			return 1
		}
		if slices.Contains(verdicts, void) {
			code = 2
		}
	}
	return code
}
