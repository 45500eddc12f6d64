package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// longestSeconds bounds the length of a trouble.
const longestSeconds = 10

// trouble is one event that both sides meet.
type trouble struct {
	*kind
	target target
	length time.Duration
}

// String is what parse reads.
func (t trouble) String() string {
	text := t.name
	if t.target != "" {
		text += "@" + string(t.target)
	}
	if t.timed {
		text += ":" + t.length.String()
	}
	return text
}

// sequence returns the named troubles, or else count drawn ones and quiet. No kind is drawn again before all have been drawn.
func sequence(seed uint64, count int, named string) ([]trouble, error) {
	rng := rand.New(rand.NewPCG(seed, 0))
	var list []trouble
	if named != "" {
		for text := range strings.SplitSeq(named, ",") {
			t, err := parse(rng, text)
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

// parse reads KIND[@TARGET][:LENGTH], and draws what is left out.
func parse(rng *rand.Rand, text string) (trouble, error) {
	text, length, hasLength := strings.Cut(text, ":")
	name, place, hasTarget := strings.Cut(text, "@")
	k, err := kindNamed(name)
	if err != nil {
		return trouble{}, err
	}
	t := k.draw(rng)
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

func kindNamed(name string) (*kind, error) {
	var names []string
	for _, k := range append(slices.Clone(catalogue), quiet) {
		if k.name == name {
			return k, nil
		}
		names = append(names, k.name)
	}
	return nil, fmt.Errorf("the kinds are %s", strings.Join(names, ", "))
}
