package main

import (
	"context"
	"fmt"
	"slices"
)

// mostRatio bounds a trouble's pause, as a multiple of a release's.
const mostRatio = 1.1

// comparison sets a trouble's longest pauses beside those of a release. They are in seconds, and sorted.
type comparison struct {
	Trouble string    `json:"trouble"`
	Pauses  []float64 `json:"pauses"`
	Release []float64 `json:"pausesOfRelease"`
	Verdict verdict   `json:"verdict"`
}

// compare judges the medians of each trouble.
func compare(r, release report) (list []comparison) {
	for _, o := range r.Outcomes {
		if slices.ContainsFunc(list, func(c comparison) bool { return c.Trouble == o.Trouble }) {
			continue
		}
		c := comparison{Trouble: o.Trouble, Pauses: r.pauses(o.Trouble), Release: release.pauses(o.Trouble), Verdict: passed}
		switch {
		case len(c.Pauses) == 0 || len(c.Release) == 0:
			c.Verdict = void
		case c.ratio() > mostRatio:
			c.Verdict = broken
		}
		list = append(list, c)
	}
	return list
}

func (r *report) pauses(trouble string) (list []float64) {
	for _, o := range r.Outcomes {
		if o.Trouble == trouble && o.Verdict != void {
			list = append(list, o.Fleet.Pause)
		}
	}
	slices.Sort(list)
	return list
}

func median(sorted []float64) float64 { return (sorted[len(sorted)/2] + sorted[(len(sorted)-1)/2]) / 2 }

// ratio takes all pauses as equal that are too short to be measured.
func (c comparison) ratio() float64 {
	least := shortestOutage.Seconds()
	return max(median(c.Pauses), least) / max(median(c.Release), least)
}

func (c comparison) String() string {
	if c.Verdict == void {
		return c.Trouble + ": void, because one package has no result"
	}
	return fmt.Sprintf("%s: %s; median pause %.2f s of %.2f, the release's %.2f s of %.2f; ratio %.2f, and %v is allowed",
		c.Trouble, c.Verdict, median(c.Pauses), c.Pauses, median(c.Release), c.Release, c.ratio(), mostRatio)
}

// moveLeader takes the leading keeper off the primary's host. Otherwise chance would decide which package also pays for an election.
func (k *strike) moveLeader(ctx context.Context) (err error) {
	if err := k.do(ctx, k.at.primary, "zeroctl leader transfer --to "+k.at.replicas[0]); err != nil {
		return err
	}
	if _, err := k.awaitHealthOf(ctx, k.cost, comparing); err != nil {
		return err
	}
	k.at, err = k.roles(ctx)
	return err
}
