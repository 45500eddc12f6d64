package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// command is work of an operator, as the manual's first ten pages describe it.
type command struct {
	takes   time.Duration // about; a fault strikes within this time
	reboots bool          // a host goes away, so the clients of its proxy get errors
	moves   bool          // the primary moves, unless the command is aimed at another host
	loses   bool          // it has the loss of a host or an outage of the primary, which may cost what any fault costs
	play    func(*job, context.Context) error

	// undisturbed keeps drawn faults out of the command, because a crash at the wrong moment may undo it.
	undisturbed bool
}

// repeatEvery is the pause before an operator repeats a command.
const repeatEvery = 3 * time.Second

// job is a command that runs in a step.
type job struct {
	*strike
	chosen  *choices
	inbox   *inbox
	number  int             // of the step, from which names and values are made
	desk    string          // the host with the operator's terminal
	calm    <-chan struct{} // closed once the step's faults have ended
	repeats []string        // why parts of the command were repeated
}

// try runs a part of the command. If that fails, it is repeated after the step's faults, until the patience ends.
func (j *job) try(part func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		err := part(ctx)
		if err == nil {
			return nil
		}
		j.repeats = append(j.repeats, err.Error())
		<-j.calm
		for began := time.Now(); err != nil && time.Since(began) < j.patience; {
			if err := sleep(ctx, repeatEvery); err != nil {
				return err
			}
			err = part(ctx)
		}
		return err
	}
}

// on types a script on a host.
func (j *job) on(host, format string, args ...any) func(context.Context) error {
	return j.try(j.typing(host, fmt.Sprintf(format, args...)))
}

// asWritten types a block of the manual on a host. The pairs replace the page's values by the reader's own.
// The page's wait for a healthy status is left out, because it has no end.
func (j *job) asWritten(host, page, heading string, block int, pairs ...string) func(context.Context) error {
	return j.try(func(ctx context.Context) error {
		blocks, err := section(page, heading)
		if err != nil {
			return err
		}
		script, _, _ := strings.Cut(blocks[block].Script, "until zeroctl status")
		return j.types(ctx, host, strings.NewReplacer(pairs...).Replace(script))
	})
}

// atDesk types a script in the operator's terminal.
func (j *job) atDesk(format string, args ...any) func(context.Context) error {
	return j.on(j.desk, format, args...)
}

// withRoles looks up the roles before each attempt, because a fault may have moved the primary.
func (j *job) withRoles(part func(context.Context, roles) error) func(context.Context) error {
	return j.try(func(ctx context.Context) error {
		now, err := j.roles(ctx)
		if err != nil {
			return err
		}
		return part(ctx, now)
	})
}

// asApp runs statements through a proxy. Each must be harmless when it is repeated.
func (j *job) asApp(statements ...string) func(context.Context) error {
	return j.try(func(ctx context.Context) error {
		for _, statement := range statements {
			if err := j.app.exec(ctx, requestTimeout, j.number, statement); err != nil {
				return fmt.Errorf("%s: %w", statement, err)
			}
		}
		return nil
	})
}

// other returns a host with a database server that is not this one.
func (d *side) other(host string) string {
	return d.servers[(slices.Index(d.servers, host)+1)%len(d.servers)]
}
