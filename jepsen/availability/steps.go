package main

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// step is a command or a fault of a life. It may strike while an earlier one still runs.
type step struct {
	trouble
	amid  trouble       // its kind is nil if nothing else runs
	delay time.Duration // since the beginning of amid
}

// lifeFaults are the faults that a life draws.
var lifeFaults = slices.Concat(catalogue, slices.DeleteFunc(slices.Clone(undrawn), func(k *kind) bool { return k == quiet || k == frozen }), hostFaults)

// fixedLives are those of make life-short and make life-control.
var fixedLives = map[string]string{
	"short-mariadb": "mistyped@primary,gap-all:3s,reboot@primary,crash@primary+gap-replicas:1s~800ms,crash@primary+damaged-mark@replica~4s,power-cut:1s,replace-host@primary",
	"short-mysql":   "patch@primary,crash@primary+set~500ms,shutdown",
	// The commits that wait in the gap reach the replicas after the crash.
	"control": "crash@primary+gap-replicas:1s~800ms,crash@primary+gap-replicas:1s~800ms",
}

// String is what parseStep reads.
func (s step) String() string {
	if s.amid.kind == nil {
		return s.trouble.String()
	}
	return fmt.Sprintf("%s+%s~%s", s.trouble, s.amid, s.delay)
}

// actions lists the step's parts in the order of their beginnings.
func (s step) actions() []trouble {
	if s.amid.kind == nil {
		return []trouble{s.trouble}
	}
	return []trouble{s.amid, s.trouble}
}

func (s step) has(wanted func(trouble) bool) bool { return slices.ContainsFunc(s.actions(), wanted) }

// alone reports whether nothing else runs.
func (s step) alone() bool { return s.amid.kind == nil && s.during == nil }

// mustMove reports whether the step is planned work that ends with another primary.
func (s step) mustMove() bool {
	return s.alone() && s.command != nil && s.command.moves && (s.targets == nil || s.target == atPrimary)
}

func namesOf(steps []step) string {
	var names []string
	for _, s := range steps {
		names = append(names, s.String())
	}
	return strings.Join(names, ",")
}

// deck draws no item again before all have been drawn.
type deck[T any] struct {
	all, left []T
}

func (d *deck[T]) draw(rng *rand.Rand) T {
	if len(d.left) == 0 {
		d.left = slices.Clone(d.all)
		rng.Shuffle(len(d.left), func(i, j int) { d.left[i], d.left[j] = d.left[j], d.left[i] })
	}
	item := d.left[0]
	d.left = d.left[1:]
	return item
}

// shape is what a step consists of.
type shape int

const (
	oneCommand shape = iota
	oneFault
	faultDuringCommand
	faultDuringLag
	faultDuringLongWork
	faultDuringFault
)

var shapes = []shape{
	oneCommand, oneCommand, oneFault, faultDuringCommand, faultDuringCommand, faultDuringCommand,
	faultDuringLag, faultDuringLongWork, faultDuringFault, faultDuringFault,
}

// drawSteps returns steps that fit a site. Fewer steps of a seed are the beginning of more.
func drawSteps(seed uint64, site layout, count int) (steps []step) {
	rng := rand.New(rand.NewPCG(seed, 2))
	fitting := func(all []*kind) *deck[*kind] {
		return &deck[*kind]{all: slices.DeleteFunc(slices.Clone(all), func(k *kind) bool { return k.needsThree && !site.is("three") })}
	}
	faults, typed, shaped := fitting(lifeFaults), fitting(commands), &deck[shape]{all: shapes}
	fault := func() trouble { return faults.draw(rng).draw(rng) }
	for range count {
		var s step
		switch shaped.draw(rng) {
		case oneCommand:
			s.trouble = typed.draw(rng).draw(rng)
		case oneFault:
			s.trouble = fault()
		case faultDuringCommand:
			s.trouble, s.amid = fault(), typed.draw(rng).draw(rng)
			if s.amid.command.undisturbed {
				s = step{trouble: s.amid}
				break
			}
			s.delay = within(rng, s.amid.command.takes)
			if s.amid.name == replaceHost { // the primary's disk and a second fault may lose rows
				s.amid.target = atReplica
			}
		case faultDuringLag:
			s.trouble = fault()
			s.during = duringLag
		case faultDuringLongWork:
			s.trouble = fault()
			s.during = []*background{duringDump, duringAlter}[rng.IntN(2)]
		case faultDuringFault:
			s.trouble, s.amid = fault(), fault()
			s.delay = within(rng, max(s.amid.length, 5*time.Second))
		}
		steps = append(steps, s)
	}
	return steps
}

func within(rng *rand.Rand, most time.Duration) time.Duration {
	return time.Duration(rng.Int64N(int64(most))).Truncate(10 * time.Millisecond)
}

// parseSteps reads a list of ACTION[+BACKGROUND] and ACTION+ACTION~DELAY, where an action is KIND[@TARGET][:LENGTH].
func parseSteps(seed uint64, named string) (steps []step, _ error) {
	rng := rand.New(rand.NewPCG(seed, 2))
	for text := range strings.SplitSeq(cmp.Or(fixedLives[named], named), ",") {
		s, err := parseStep(rng, text)
		if err != nil {
			return nil, fmt.Errorf("the step %q: %w", text, err)
		}
		steps = append(steps, s)
	}
	return steps, nil
}

func parseStep(rng *rand.Rand, text string) (s step, err error) {
	kinds := slices.Concat(lifeFaults, commands)
	text, delay, overlaps := strings.Cut(text, "~")
	if !overlaps {
		s.trouble, err = parse(rng, kinds, text)
		return s, err
	}
	last, first, _ := strings.Cut(text, "+")
	var errLast, errFirst error
	s.trouble, errLast = parse(rng, kinds, last)
	s.amid, errFirst = parse(rng, kinds, first)
	s.delay, err = time.ParseDuration(delay)
	if s.amid.during != nil || s.delay < 0 {
		return s, errors.New("want two actions, and a delay that is not negative")
	}
	return s, errors.Join(errLast, errFirst, err)
}

// partOf returns the steps FIRST-LAST, or the one step of a number. They count from 1, and no text means all.
func partOf(steps []step, part string) ([]step, error) {
	if part == "" {
		return steps, nil
	}
	from, to, isRange := strings.Cut(part, "-")
	if !isRange {
		to = from
	}
	first, errFirst := strconv.Atoi(from)
	last, errLast := strconv.Atoi(to)
	if errFirst != nil || errLast != nil || first < 1 || last < first || last > len(steps) {
		return nil, fmt.Errorf("the part %q: want FIRST-LAST between 1 and %d", part, len(steps))
	}
	return steps[first-1 : last], nil
}
