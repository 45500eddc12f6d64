package main

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

const (
	longestSeconds = 10 // of a trouble
	usualCount     = 50 // of drawn troubles
	roundsBeside   = 5  // of each trouble, beside a release
)

// trouble is one event that both sides meet.
type trouble struct {
	*kind
	target target
	length time.Duration
	during *background // nil: none
}

// loadsCores reports whether the sides would disturb each other.
func (t trouble) loadsCores() bool { return t.inTurn || t.during != nil && t.during.inTurn }

// String is what parse reads.
func (t trouble) String() string {
	text := t.name
	if t.target != "" {
		text += "@" + string(t.target)
	}
	if t.timed {
		text += ":" + t.length.String()
	}
	if t.during != nil {
		text += "+" + t.during.name
	}
	return text
}

// troubles returns what a run plays.
func (o options) troubles() ([]trouble, error) {
	if o.beside != "" {
		o.only, o.count = cmp.Or(o.only, "failovers"), cmp.Or(o.count, roundsBeside)
	}
	switch {
	case o.only != "":
		named, err := sequence(o.seed, 0, o.only)
		return slices.Repeat(named, max(o.count, 1)), err
	case o.count != 0:
		return sequence(o.seed, o.count, "")
	}
	drawn, errDrawn := sequence(o.seed, usualCount, "")
	nightly, errNightly := sequence(o.seed, 0, "nightly")
	return slices.Concat(nightly, drawn), errors.Join(errDrawn, errNightly)
}

// sequence returns the named troubles, or else count drawn ones and quiet. No kind is drawn again before all have been drawn.
func sequence(seed uint64, count int, named string) ([]trouble, error) {
	rng := rand.New(rand.NewPCG(seed, 0))
	var list []trouble
	if named != "" {
		for _, text := range expand(named) {
			t, err := parse(rng, slices.Concat(catalogue, undrawn), text)
			if err != nil {
				return nil, fmt.Errorf("the trouble %q: %w", text, err)
			}
			list = append(list, t)
		}
		return list, nil
	}
	if count < 1 {
		return nil, fmt.Errorf("%d troubles: want at least 1", count)
	}
	for len(list) < count {
		for _, i := range rng.Perm(len(catalogue)) {
			list = append(list, catalogue[i].draw(rng))
		}
	}
	return append(list[:count], trouble{kind: quiet}), nil
}

// expand splits a list of names, and replaces each set by its troubles.
func expand(named string) (texts []string) {
	for name := range strings.SplitSeq(named, ",") {
		texts = append(texts, strings.Split(cmp.Or(sets[name], name), ",")...)
	}
	return texts
}

func (k *kind) draw(rng *rand.Rand) trouble {
	t := trouble{kind: k}
	if len(k.targets) > 0 {
		t.target = k.targets[rng.IntN(len(k.targets))]
	}
	if k.timed {
		t.length = time.Duration(1+rng.IntN(longestSeconds)) * time.Second
	}
	return t
}

// parse reads KIND[@TARGET][:LENGTH][+BACKGROUND], and draws a target or a length that is left out.
func parse(rng *rand.Rand, kinds []*kind, text string) (trouble, error) {
	text, during, hasBackground := strings.Cut(text, "+")
	text, length, hasLength := strings.Cut(text, ":")
	name, place, hasTarget := strings.Cut(text, "@")
	k, err := kindNamed(kinds, name)
	if err != nil {
		return trouble{}, err
	}
	t := k.draw(rng)
	if hasBackground {
		if t.during, err = backgroundNamed(during); err != nil {
			return t, err
		}
	}
	if hasTarget {
		t.target = target(place)
		if !slices.Contains(k.targets, t.target) {
			return t, fmt.Errorf("the targets of %s are %v", name, slices.Compact(slices.Clone(k.targets)))
		}
	}
	if !hasLength {
		return t, nil
	}
	if !k.timed {
		return t, fmt.Errorf("%s has no length", name)
	}
	t.length, err = time.ParseDuration(length)
	if err != nil || t.length < time.Second || t.length > longestSeconds*time.Second {
		return t, fmt.Errorf("want a length of 1s to %ds", longestSeconds)
	}
	return t, nil
}

func kindNamed(kinds []*kind, name string) (*kind, error) {
	var names []string
	for _, k := range kinds {
		if k.name == name {
			return k, nil
		}
		names = append(names, k.name)
	}
	return nil, fmt.Errorf("the kinds are %s", strings.Join(names, ", "))
}
