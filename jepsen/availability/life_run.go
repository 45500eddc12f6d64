package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fault/enter"
)

// usualSteps is the length of a drawn life.
const usualSteps = 15

// lifeReport is one life.
type lifeReport struct {
	Seed    uint64       `json:"seed"`
	Site    string       `json:"site"`
	Package string       `json:"package"`
	Steps   []stepResult `json:"steps"`
	Error   string       `json:"error,omitempty"` // why the life ended early
}

type stepResult struct {
	Step    string  `json:"step"`
	Seconds float64 `json:"seconds"`
	Stall   float64 `json:"longestStallSeconds"` // of the machine
	Cost    cost    `json:"cost"`
	Finds   []find  `json:"finds,omitempty"`
}

// story is what a life prints after each step.
func (r stepResult) story() string {
	c := r.Cost
	text := fmt.Sprintf("%.0f s, %.1f of them without writes; %d errors, %d failovers, %d clones, %d kills; the machine stalled for %.1f s\n",
		r.Seconds, c.NoWrites, c.Errors, c.Failovers, c.Clones, c.Kills, r.Stall)
	return text + indented("", c.Notes) + indented("", r.findLines())
}

func (r stepResult) findLines() (lines []string) {
	for _, f := range r.Finds {
		lines = append(lines, fmt.Sprintf("FOUND, %s: %s", f.Promise, f.Text))
	}
	return lines
}

func (r *lifeReport) summary() (text string, finds int) {
	for i, s := range r.Steps {
		text += fmt.Sprintf("%3d %s\n", i+1, s.Step) + indented("", s.findLines())
		finds += len(s.Finds)
	}
	return fmt.Sprintf("\n%s%d finds in the life of seed %d on %s\n", text, finds, r.Seed, r.Site), finds
}

// plan returns a life's site and steps. A site of the last release begins with its upgrade.
func (o options) plan() (layout, []step, error) {
	words := strings.FieldsFunc(o.flavor+","+o.words, func(r rune) bool { return r == ',' })
	site, err := drawLayout(o.seed, words...)
	if err != nil {
		return nil, nil, err
	}
	if o.release != "" && site.is("upgraded") { // nothing newer is there to install
		site[slices.Index(site, "upgraded")] = "new"
	}
	steps := drawSteps(o.seed, site, cmp.Or(o.count, usualSteps))
	if o.only != "" {
		if steps, err = parseSteps(o.seed, o.only); err != nil {
			return nil, nil, err
		}
	}
	isUpgrade := func(s step) bool { return s.has(func(t trouble) bool { return t.name == upgrade }) }
	withUpgrade := func(steps []step) []step {
		if !site.is("upgraded") || len(steps) == 0 || isUpgrade(steps[0]) {
			return steps
		}
		first := commands[slices.IndexFunc(commands, func(k *kind) bool { return k.name == upgrade })]
		return slices.Insert(steps, 0, step{trouble: trouble{kind: first}})
	}
	steps, err = partOf(withUpgrade(steps), o.part)
	return site, withUpgrade(steps), err
}

// runLife returns the exit code.
func runLife(o options) (int, error) {
	drawn, steps, errPlan := o.plan()
	deb, errPackage := o.packageOf(o.release)
	if err := errors.Join(errPlan, errPackage); err != nil {
		return 2, err
	}
	if err := drawn.provide(context.Background(), o.bin); err != nil {
		return 2, err
	}
	os.Args = append(os.Args, fmt.Sprint("-seed=", o.seed)) // Enter starts this program again
	if _, err := enter.Enter(fault.TierA); err != nil {
		return 2, err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	log.Printf("seed %d; to play some steps again, add PART=FIRST-LAST to:\nmake life SITE=%s ONLY=%s", o.seed, drawn, namesOf(steps))
	r := &lifeReport{Seed: o.seed, Site: drawn.String(), Package: deb.path}
	o.flavor, o.release = drawn.flavor(), deb.release
	err := withSite(ctx, o, drawn, deb.path, func(s *site) error { return s.live(ctx, steps, r) })
	if err != nil {
		r.Error = err.Error()
	}
	text, finds := r.summary()
	_, unprinted := os.Stdout.WriteString(text)
	err = errors.Join(err, unprinted, save(o.report, r))
	switch {
	case finds > 0:
		return 1, err
	case err != nil:
		return 2, err
	}
	return 0, nil
}
