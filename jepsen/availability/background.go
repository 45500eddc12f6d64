package main

import (
	"context"
	"fmt"
	"strings"
)

// background is what a side is busy with when a trouble strikes.
type background struct {
	name   string
	inTurn bool // it loads the cores
	// begin returns once the background runs. The function that it returns ends it, after the trouble.
	begin func(*strike, context.Context) (ending, error)
}

type ending func(context.Context) error

var (
	duringLag   = &background{name: "lag", begin: (*strike).beginLag}
	duringDump  = &background{name: "dump", begin: (*strike).beginDump}
	duringAlter = &background{name: "alter", begin: (*strike).beginAlter, inTurn: true}
)

func backgroundNamed(name string) (*background, error) {
	var names []string
	for _, b := range []*background{duringLag, duringDump, duringAlter} {
		if b.name == name {
			return b, nil
		}
		names = append(names, b.name)
	}
	return nil, fmt.Errorf("the backgrounds are %s", strings.Join(names, ", "))
}

// beginBackground starts the trouble's background, if it has one.
func (k *strike) beginBackground(ctx context.Context) (err error) {
	b := k.trouble.during
	if b == nil {
		return nil
	}
	if k.endBackground, err = b.begin(k, ctx); err != nil {
		return fmt.Errorf("begin the %s: %w", b.name, err)
	}
	return nil
}
