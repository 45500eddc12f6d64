package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/suites/hosts"
)

// attempts bounds how often a void trouble is played.
const attempts = 2

func (s *site) playAll(ctx context.Context, troubles []trouble, r *report) error {
	for i, t := range troubles {
		for attempt := 1; ; attempt++ {
			o, err := s.play(ctx, t)
			o.Unfinished = err != nil
			o.Verdict, o.Reasons = judge(t, o, s.allowance)
			o.Repeated = o.Verdict == void && err == nil && attempt < attempts
			r.add(o)
			log.Printf("%d/%d %s", i+1, len(troubles), o.story())
			if err != nil {
				return fmt.Errorf("%s: %w", t, err)
			}
			if !o.Repeated {
				break
			}
		}
	}
	return nil
}

// strike is a trouble on one side.
type strike struct {
	*side
	trouble trouble
	cost    *cost
	at      roles // when it began
	before  repairs
	struck  []string // the host that the target names; none where the plain server has no such part
	crashes int      // servers that the trouble itself has killed
	began   time.Time

	endBackground ending // nil: there is nothing to end
}

func (s *site) play(ctx context.Context, t trouble) (o outcome, err error) {
	o.Trouble = t.String()
	onPlain, onFleet := &strike{side: s.plain, trouble: t, cost: &o.Plain}, &strike{side: s.fleet, trouble: t, cost: &o.Fleet}
	both := []*strike{onPlain, onFleet}
	if err := each(both, func(k *strike) error { return k.prepare(ctx) }); err != nil {
		return o, fmt.Errorf("prepare: %w", err)
	}
	onFleet.struck, onPlain.struck = aim(t, onFleet.at, onPlain.at)
	o.Fleet.note("it began at %s with the primary on %s and the leader on %s", time.Now().Format(time.TimeOnly), onFleet.at.primary, onFleet.at.leader)
	stall := fleet.StallDuring(func() {
		if t.loadsCores() {
			err = errors.Join(together(ctx, onPlain), together(ctx, onFleet))
			return
		}
		err = together(ctx, both...)
	})
	o.Stall = stall.Length.Seconds()
	if ctx.Err() != nil {
		return o, ctx.Err()
	}
	err = errors.Join(err, each(both, func(k *strike) error { return k.count(ctx) }))
	return o, err
}

// together strikes the sides at one moment, when the background runs on all of them.
func together(ctx context.Context, sides ...*strike) error {
	ctx, cancel := context.WithCancel(ctx) // ends long work after a failure
	defer cancel()
	if err := each(sides, func(k *strike) error { return k.beginBackground(ctx) }); err != nil {
		return err
	}
	return each(sides, func(k *strike) error { return k.endure(ctx) })
}

// aim returns the host that a trouble's target names on each side. The plain server stands for the primary, and has no other host.
// The target of a link is its far end, seen from the primary.
func aim(t trouble, fleet, plain roles) (inFleet, inPlain []string) {
	isLink := slices.Contains(t.targets, atApplication)
	leadsAtPrimary := t.target == atLeader && fleet.leader == fleet.primary
	switch {
	case t.target == atApplication:
		return []string{hosts.Applications}, []string{hosts.Applications}
	case t.target == atReplica, leadsAtPrimary && isLink:
		i := slices.IndexFunc(fleet.replicas, func(host string) bool { return host != fleet.leader })
		return []string{fleet.replicas[max(i, 0)]}, nil
	case t.target == atLeader && !leadsAtPrimary:
		return []string{fleet.leader}, nil
	}
	return []string{fleet.primary}, []string{plain.primary}
}

// prepare leaves the side used, armed and caught up. A call for a person here counts against the coming trouble, so that none is dropped.
func (k *strike) prepare(ctx context.Context) (err error) {
	if k.before, err = k.repairs(ctx); err != nil {
		return err
	}
	if err := k.wear(ctx); err != nil {
		return err
	}
	if h, _, _ := k.look(ctx); h < comparing { // awaitHealthOf reports a complaint that lasts
		if _, err := k.awaitHealthOf(ctx, k.cost, comparing); err != nil {
			return err
		}
	}
	k.at, err = k.roles(ctx)
	if err == nil && k.beside != "" && k.at.leader == k.at.primary {
		return k.moveLeader(ctx)
	}
	return err
}

// endure injects the trouble, and measures until the side has recovered.
func (k *strike) endure(ctx context.Context) error {
	k.began = time.Now()
	if err := k.trouble.inject(k, ctx); err != nil {
		return err
	}
	ended, want := time.Now(), comparing
	if k.trouble.kind == quiet {
		want = whole
	}
	if k.endBackground != nil {
		if err := k.endBackground(ctx); err != nil {
			return err
		}
	}
	recovered, err := k.awaitHealthOf(ctx, k.cost, want)
	k.cost.Recovery = recovered.Sub(ended).Seconds()
	k.app.measure(k.cost, k.began, ended)
	return err
}

func (k *strike) count(ctx context.Context) error {
	return errors.Join(k.countLost(ctx, k.cost), k.countKills(ctx, k.cost, k.began, k.crashes), k.countRepairs(ctx, k.cost, k.before))
}
