package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	failoverLimit = 10 * time.Second
	lookEvery     = 50 * time.Millisecond
)

// killPrimary kills the primary's server, waits for the automatic failover, and ends the load.
func (d *demo) killPrimary(ctx context.Context, r *report) error {
	before, err := d.stage.HostGroup(ctx)
	if err != nil {
		return err
	}
	d.dead = d.stage.Servers[before.Writable]
	d.say("kill -9 of the primary's server, %s; its agent lives", d.deadName())
	begin := time.Now()
	if err := d.dead.Kill(); err != nil {
		return err
	}
	group := before
	for group.Writable == before.Writable || group.OpenSwitch != "" {
		if time.Since(begin) > failoverLimit {
			return fmt.Errorf("%s is dead for %s and no other server is the primary: %+v", d.deadName(), failoverLimit, group)
		}
		if err := wait(ctx, lookEvery); err != nil {
			return err
		}
		if group, err = d.stage.HostGroup(ctx); err != nil {
			return err
		}
	}
	took := time.Since(begin)
	if err := d.awaitWrites(ctx); err != nil {
		return err
	}
	if err := wait(ctx, after); err != nil {
		return err
	}
	d.load.Stop() // waits for the writes in flight, so that each of their errors counts
	d.primary = group.Writable
	span := load.Span{From: begin, To: time.Now()}
	s := switchReport{Kind: kindFailover, ID: group.LastSwitch, Took: ms(took), Blackout: ms(d.load.Gap(span)), Steady: ms(d.load.Gap(load.Span{From: begin.Add(-steady), To: begin}))}
	s.count(d.load.Failures(span))
	r.Switches = append(r.Switches, s)
	d.say("%s is the primary now: the longest pause between two acknowledged writes was %.0f ms (normal: %.0f ms); %d outcomes unknown, %d transactions rolled back, %d other errors",
		d.stage.Agents[d.primary].Name(), s.Blackout, s.Steady, s.Errors.InDoubt, s.Errors.Aborted, s.Errors.Other)
	return nil
}

// manyKills kills d.kills primaries in a row. Each returns as a replica before the next kill. The load pauses meanwhile,
// because on a small machine a MySQL server needs a minute to start and catch up beside it.
func (d *demo) manyKills(ctx context.Context, r *report) error {
	for n := range d.kills {
		resumed := time.Now()
		if err := d.awaitWrites(ctx); err != nil {
			return err
		}
		r.undisturbed = append(r.undisturbed, ms(d.load.Latency(load.Span{From: resumed, To: time.Now()}, 50)))
		victim, begin := d.primary, time.Now()
		if err := d.stage.Servers[victim].Kill(); err != nil {
			return err
		}
		_, err := d.stage.AwaitSuccessor(ctx, victim)
		if err != nil {
			return err
		}
		took := time.Since(begin)
		if err := d.awaitWrites(ctx); err != nil {
			return err
		}
		s := switchReport{Kind: kindFailover, Took: ms(took), Blackout: ms(d.load.Gap(load.Span{From: begin, To: time.Now()}))}
		d.load.Paused(func() { d.primary, err = d.stage.Rejoin(ctx) })
		if err != nil {
			return err
		}
		failures := d.load.Failures(load.Span{From: begin, To: time.Now()})
		s.count(failures)
		r.Switches = append(r.Switches, s)
		d.say("kill %d of %d, %s: pause %.0f ms, %d outcomes unknown, %d other errors", n+1, d.kills, d.stage.Agents[victim].Name(), s.Blackout, s.Errors.InDoubt, s.total()-s.Errors.InDoubt)
		for _, f := range failures {
			d.say("write %d: %s", f.Op, f.Reason())
		}
	}
	return d.awaitWrites(ctx)
}

// awaitWrites waits for about eight more acknowledged writes of each client.
func (d *demo) awaitWrites(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, verifyLimit)
	defer cancel()
	before, _ := d.load.Acknowledged()
	return testkit.Poll(ctx, 0, func(context.Context) error {
		if now, _ := d.load.Acknowledged(); now < before+8*clients {
			return fmt.Errorf("only %d more writes were acknowledged", now-before)
		}
		return nil
	})
}

// deadName is the killed server's name in zeroctl.
func (d *demo) deadName() string {
	return d.stage.Agents[slices.Index(d.stage.Servers, d.dead)].Name()
}
