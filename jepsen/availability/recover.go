package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/zerokeeper/zero/transport/finding"
)

const (
	lookEvery = 500 * time.Millisecond
	// steadyFor is how long a side must stay well, because status learns of harm only with the next heartbeats.
	steadyFor = 3 * time.Second
	mostCalls = 4
)

// look returns a side's health. An error says why it is unwell.
func (d *side) look(ctx context.Context) (health, status, error) {
	var now status
	h := whole
	if d.zero {
		if err := d.ask(ctx, "status", &now); err != nil {
			return unwell, now, err
		}
		h = now.health()
	}
	if !d.app.content() {
		return unwell, now, errors.New("the application waits or gets errors")
	}
	return h, now, nil
}

// awaitHealthOf waits until the side has at least the wanted health, calls a person where that takes too long, and returns since when it has it.
func (d *side) awaitHealthOf(ctx context.Context, c *cost, want health) (time.Time, error) {
	spent, last, since := map[health]time.Duration{}, time.Now(), time.Now()
	for visits := 0; ; {
		h, now, complaint := d.look(ctx)
		spent[h] += time.Since(last)
		last = time.Now()
		if h < want {
			since = last
		}
		if now.has(finding.FailoverLimited) {
			d.acknowledge(ctx, c, now)
		}
		if last.Sub(since) >= steadyFor {
			if h == comparing {
				c.note("a comparison of rows still runs")
			}
			return since, nil
		}
		if h < want && overdue(spent, d.patience) {
			why := reasons(now, complaint)
			if visits == mostCalls {
				return since, fmt.Errorf("%v did not recover after %d calls for a person: %q", d.hosts, visits, why)
			}
			log.Printf("a person is called to %v", d.hosts)
			c.Calls++
			c.note("a person is called: %q", why)
			d.visit(ctx, c, now, h == comparing, visits > 0 && h == unwell)
			visits++
			clear(spent)
			last, since = time.Now(), time.Now()
		}
		if err := sleep(ctx, lookEvery); err != nil {
			return since, err
		}
	}
}

// mustBeWhole fails unless the side becomes whole without a person.
func (d *side) mustBeWhole(ctx context.Context) error {
	var c cost
	_, err := d.awaitHealthOf(ctx, &c, whole)
	if c.Calls > 0 {
		return fmt.Errorf("the fleet has needed a person: %q", c.Notes)
	}
	return err
}

func reasons(now status, complaint error) (why []string) {
	if complaint != nil {
		why = append(why, complaint.Error())
	}
	for _, f := range now.problems() {
		why = append(why, f.Kind+": "+f.Text)
	}
	return why
}

// visit does what a person would: start what is stopped, type the commands of the findings, and acknowledge the failover.
// A slow comparison is started anew without its pauses.
// Called again in vain, that person also resets the hosts, because a server without a free connection takes no command.
// A step that fails is noted, and the next look shows whether that matters.
func (d *side) visit(ctx context.Context, c *cost, now status, slow, again bool) {
	for _, host := range d.hosts {
		d.tries(ctx, c, host, "for unit in "+d.flavor+" zero{keeper,proxy,agent}; do ! systemctl --quiet is-enabled $unit || systemctl start --no-block $unit; done")
	}
	for _, f := range now.problems() {
		for _, command := range f.Commands {
			c.note("the person types: %s", cmp.Or(command.Shell, command.SQL))
			if !d.tries(ctx, c, cmp.Or(d.hostAt(command.On), d.hosts[0]), cmp.Or(command.Shell, d.sqlScript(command.SQL))) {
				c.FailedRemedies++
			}
		}
	}
	h, now, _ := d.look(ctx) // awaitHealthOf reports a complaint that lasts
	d.acknowledge(ctx, c, now)
	if slow {
		c.note("the person compares the rows without pauses")
		d.tries(ctx, c, d.hosts[0], "zeroctl group verify orders --cancel; zeroctl group verify orders --unthrottled")
	}
	if again && h == unwell {
		c.note("the person resets the hosts")
		if err := errors.Join(d.lab.CutPower(d.hosts...), d.powerOn(ctx, d.hosts...)); err != nil {
			c.note("the reset failed: %v", err)
		}
	}
}

// acknowledge allows the next failover. At the limit of failovers_per_hour that is no call for a person, because a life has the
// failovers of years in one hour.
func (d *side) acknowledge(ctx context.Context, c *cost, now status) {
	for _, group := range now.Groups {
		if group.AckPending != nil {
			c.note("the person acknowledges %s", group.AckPending.Switch)
			d.tries(ctx, c, d.hosts[0], "zeroctl switch ack "+group.AckPending.Switch+" --reason 'a passing trouble'")
		}
	}
}

// tries types a person's command, and reports whether it has worked.
func (d *side) tries(ctx context.Context, c *cost, host, script string) bool {
	ctx, cancel := context.WithTimeout(ctx, d.patience)
	defer cancel()
	err := d.do(ctx, host, script)
	if err != nil {
		c.note("the person's command failed: %v", err)
	}
	return err == nil
}
