package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// cooldown is how long setup's configuration refuses a switchover after the last switch.
const cooldown = 10 * time.Second

// life is a fleet that meets commands and faults, and is checked after each step.
type life struct {
	*side
	inbox   *inbox
	chosen  *choices
	figures map[series][]float64
	moved   time.Time // when a step last ended with another primary

	mu    sync.Mutex
	finds []find // of the running step
}

// live plays the steps, and then the end. An error means that no further step can be played.
func (s *site) live(ctx context.Context, steps []step, r *lifeReport) (err error) {
	l := &life{side: s.fleet, chosen: newChoices(), figures: map[series][]float64{}}
	if l.inbox, err = openInbox(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.inbox.close()) }()
	if err := l.begin(ctx); err != nil {
		return fmt.Errorf("the production checklist: %w", err)
	}
	for i, s := range steps {
		log.Printf("%d/%d %s", i+1, len(steps), s)
		err := l.record(r, s.String(), func(c *cost) error { return l.play(ctx, i+1, s, c) })
		if err != nil {
			return fmt.Errorf("%s: %w", s, err)
		}
	}
	log.Print("the end")
	return l.record(r, "end", func(*cost) error { return l.end(ctx) })
}

// begin follows the production checklist of install.md. The binary logs are filled first, because that purges by hand.
func (l *life) begin(ctx context.Context) error {
	l.chosen.events[tickEvent] = true
	return inOrder(ctx,
		l.wear,
		l.typing(l.hosts[0], "zeroctl notify add webhook "+l.inbox.url),
		l.following("backup/setup.md", "Setup"),
		func(ctx context.Context) error {
			return errors.Join(
				l.app.exec(ctx, requestTimeout, 0, sneak),
				l.app.exec(ctx, requestTimeout, 0, "CREATE TABLE "+tickEvent+" (id INT PRIMARY KEY, at BIGINT)"),
				l.app.exec(ctx, requestTimeout, 0, "INSERT INTO "+tickEvent+" VALUES (1, 0)"),
				l.app.exec(ctx, requestTimeout, 0, "CREATE EVENT "+tickEvent+" ON SCHEDULE EVERY 1 SECOND DO UPDATE "+tickEvent+" SET at = UNIX_TIMESTAMP()"))
		},
		l.mustBeWhole)
}

// record adds a step's result to the report.
func (l *life) record(r *lifeReport, name string, play func(*cost) error) (err error) {
	result, began := stepResult{Step: name}, time.Now()
	stall := fleet.StallDuring(func() { err = play(&result.Cost) })
	result.Seconds, result.Stall = time.Since(began).Seconds(), stall.Length.Seconds()
	l.mu.Lock()
	defer l.mu.Unlock()
	result.Finds, l.finds = l.finds, nil
	r.Steps = append(r.Steps, result)
	log.Print(result.story())
	return err
}

// play runs one step and all checks.
func (l *life) play(ctx context.Context, number int, s step, c *cost) error {
	if s.has(func(t trouble) bool { return t.command != nil }) {
		if err := sleep(ctx, time.Until(l.moved.Add(cooldown))); err != nil {
			return err
		}
	}
	before, errRepairs := l.repairs(ctx)
	at, errRoles := l.roles(ctx)
	if err := errors.Join(errRepairs, errRoles); err != nil {
		return err
	}
	began := time.Now()
	c.note("it began with the primary on %s and the leader on %s", at.primary, at.leader)
	err := l.watching(ctx, func() error {
		crashes, err := l.act(ctx, number, s, at, c)
		if err != nil {
			return err
		}
		ended := time.Now()
		recovered, err := l.awaitHealthOf(ctx, c, whole)
		c.Recovery = recovered.Sub(ended).Seconds()
		l.app.measure(c, began, ended)
		l.judgeRecovery(c)
		if err == nil && s.amid.kind == nil { // a second fault may take the journal's last lines
			return l.countKills(ctx, c, began, crashes)
		}
		return err
	})
	if err != nil {
		return err
	}
	if now, err := l.roles(ctx); err != nil || now.primary != at.primary {
		l.moved = time.Now()
	} else if s.mustMove() && l.layout.is("three") {
		l.found(completes, "the primary has stayed on %s", at.primary)
	}
	if err := errors.Join(l.countLost(ctx, c), l.countRepairs(ctx, c, before), l.sampleDaemons(ctx)); err != nil {
		return err
	}
	l.judgeRows(s, c)
	l.checkSeen(ctx)
	l.check(rowsKept, l.checkMemoryTable(ctx, number))
	l.check(oneWriter, l.checkWriter(ctx))
	l.check(chosen, l.checkChoices(ctx))
	l.checkMessages(ctx, s, began, c)
	l.judgeCost(s, at, began, *c)
	return ctx.Err()
}

// watching runs a function beside the watchers of the servers and of zeroctl status.
func (l *life) watching(ctx context.Context, run func() error) error {
	ctx, stop := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	var unwatched error
	watchers.Go(func() { unwatched = l.watchWriters(ctx) })
	watchers.Go(func() { l.watchStatus(ctx) })
	err := run()
	stop()
	watchers.Wait()
	return errors.Join(err, unwatched)
}

// act runs a step's commands and faults to their ends, and undoes what the faults have left. It returns how many servers it has killed.
func (l *life) act(ctx context.Context, number int, s step, at roles, c *cost) (crashes int, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	calm := make(chan struct{})
	var strikes []*strike
	var faults, jobs sync.WaitGroup
	for i, t := range s.actions() {
		if i > 0 {
			at = l.rolesAfter(ctx, s, at)
		}
		k := &strike{side: l.side, trouble: t, cost: new(cost), at: at}
		k.struck, _ = aim(t, at, roles{})
		if err := k.beginBackground(ctx); err != nil { // only a step of one action has one
			return 0, err
		}
		k.began, strikes = time.Now(), append(strikes, k)
		if t.command != nil {
			j := &job{strike: k, chosen: l.chosen, inbox: l.inbox, number: number, desk: l.servers[number%len(l.servers)], calm: calm}
			jobs.Go(func() { l.work(ctx, j, s) })
			continue
		}
		faults.Go(func() {
			if err := t.inject(k, ctx); err != nil {
				l.missed(k, s, err)
			}
		})
	}
	faults.Wait()
	var err error
	if last := strikes[len(strikes)-1]; last.endBackground != nil {
		err = last.endBackground(ctx)
	}
	close(calm)
	jobs.Wait()
	err = errors.Join(err, l.powerOn(ctx, l.hosts...))
	for _, k := range strikes {
		if k.trouble.undo != "" {
			err = errors.Join(err, k.onStruck(ctx, k.trouble.undo))
		}
		crashes += k.crashes
		c.Aborted += k.cost.Aborted
		c.Calls += k.cost.Calls
		c.Notes = append(c.Notes, k.cost.Notes...)
	}
	return crashes, err
}

// rolesAfter waits for a step's delay. A fault that follows a fault aims at the present roles, if a leader names them at once.
func (l *life) rolesAfter(ctx context.Context, s step, before roles) roles {
	if sleep(ctx, s.delay) != nil || s.amid.command != nil {
		return before
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if now, err := l.roles(ctx); err == nil {
		return now
	}
	return before
}

// missed notes a fault that could not strike. Only the step's other action excuses that, as when it has the host down.
func (l *life) missed(k *strike, s step, err error) {
	k.cost.note("%s did not strike as planned: %v", k.trouble, err)
	k.crashes = 0
	if s.amid.kind == nil {
		l.found(harness, "%s: %v", k.trouble, err)
	}
}

// work plays a command. Without a fault, it must work the first time.
func (l *life) work(ctx context.Context, j *job, s step) {
	err := j.trouble.command.play(j, ctx)
	j.cost.note("%s ended after %.1f s", j.trouble, time.Since(j.began).Seconds())
	for _, why := range j.repeats {
		j.cost.note("repeated after: %s", why)
	}
	switch {
	case err != nil:
		l.found(completes, "%s did not complete: %v", j.trouble, err)
	case len(j.repeats) > 0 && s.alone() && !j.trouble.command.loses:
		l.found(completes, "%s had to be repeated without a fault: %s", j.trouble, j.repeats[0])
	}
}

// powerOn boots those of the hosts that are off.
func (s *site) powerOn(ctx context.Context, hosts ...string) error {
	s.powering.Lock()
	defer s.powering.Unlock()
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	return testkit.Poll(ctx, lookEvery, func(context.Context) error { // another fault may cut the power during a boot
		return s.lab.PowerOn(ctx, slices.DeleteFunc(slices.Clone(hosts), s.lab.IsOn)...)
	})
}
