package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	failoverSpan = 10 * time.Second // observation time after the primary's kill
	lookEvery    = 50 * time.Millisecond
)

// killPrimary kills the primary's server and waits for the automatic failover.
func (d *demo) killPrimary(ctx context.Context, r *report) error {
	before, err := d.group(ctx)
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
		if time.Since(begin) > failoverSpan {
			return fmt.Errorf("%s is dead for %s and no other server is the primary: %+v", d.deadName(), failoverSpan, group)
		}
		if err := wait(ctx, lookEvery); err != nil {
			return err
		}
		if group, err = d.group(ctx); err != nil {
			return err
		}
	}
	took := time.Since(begin)
	if err := wait(ctx, failoverSpan-time.Since(begin)); err != nil {
		return err
	}
	d.primary = group.Writable
	span := load.Span{From: begin, To: begin.Add(failoverSpan)}
	s := switchReport{Kind: kindFailover, ID: group.LastSwitch, Took: ms(took), Blackout: ms(d.load.Gap(span)), Steady: ms(d.load.Gap(load.Span{From: begin.Add(-steady), To: begin}))}
	s.count(d.load.Failures(span))
	r.Switches = append(r.Switches, s)
	d.say("%s is the primary now: the longest pause between two acknowledged writes was %.0f ms (normal: %.0f ms); %d writes in doubt, %d aborted, %d other errors",
		d.stage.Agents[d.primary].Name(), s.Blackout, s.Steady, s.Errors.InDoubt, s.Errors.Aborted, s.Errors.Other)
	return nil
}

// deadName is the killed server's name in zeroctl.
func (d *demo) deadName() string {
	return d.stage.Agents[slices.Index(d.stage.Servers, d.dead)].Name()
}

// group is the host group as the keepers see it.
func (d *demo) group(ctx context.Context) (api.Group, error) {
	var out string
	if err := d.stage.Zeroctl(ctx, &out, "-o", "json", "group", "show", stage.Group); err != nil {
		return api.Group{}, err
	}
	var list api.GroupListAnswer
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		return api.Group{}, err
	}
	if len(list.Groups) != 1 {
		return api.Group{}, fmt.Errorf("there are %d host groups named %s", len(list.Groups), stage.Group)
	}
	return list.Groups[0], nil
}
