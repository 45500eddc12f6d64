package core

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// WakeEvents enables the named events that replication disabled, and keeps their definers. The change replicates and
// disables the events on all replicas, including the old primary. MariaDB's read_only does not stop the agent, so
// WakeEvents never runs during a fence. It returns ErrFencedMeanwhile if the server is read-only or may does not hold.
func (o *Roles) WakeEvents(ctx context.Context, may Permit, names []string) (woken []string, err error) {
	end, err := o.s.Begin(ctx, "enabling events")
	if err != nil {
		return nil, err
	}
	defer end()
	woken, err = Ask(ctx, o.s, o.s.Waking, func(inner context.Context, c *Session) ([]string, error) {
		defer c.Discard()                                                       // AlterEvent changes the session's character set
		mayStill := func() error { return errors.Join(ctx.Err(), may.Holds()) } // the change lock is released when ctx ends
		return o.wakeEvents(inner, c, mayStill, names)
	})
	if err != nil {
		return woken, fmt.Errorf("events of %s: %w", o.s.Cfg.Address, err)
	}
	return woken, nil
}

func (o *Roles) wakeEvents(ctx context.Context, c *Session, may func() error, names []string) (woken []string, err error) {
	list, err := o.SleepingEvents(ctx, c)
	if err != nil {
		return nil, err
	}
	list = slices.DeleteFunc(list, func(r Record) bool { return !slices.Contains(names, r["db"]+"."+r["name"]) })
	if len(list) == 0 {
		return nil, nil
	}
	why, err := o.steps.NoEvents(ctx, c)
	if err == nil && why != "" {
		return nil, fmt.Errorf("%w: %s: %s", ErrEventsAsleep, Listed(EventNames(list)), why)
	}
	writable := func() error {
		on, err := c.ReadOnly(ctx)
		if err != nil {
			return err
		}
		if err := may(); err != nil || on {
			return errors.Join(ErrFencedMeanwhile, err)
		}
		return nil
	}
	for _, r := range list {
		if err == nil {
			err = c.AlterEvent(ctx, writable, r, "ENABLE")
		}
		if err != nil {
			return woken, err
		}
		woken = append(woken, r["db"]+"."+r["name"])
	}
	return woken, nil
}

// InheritScheduler leaves a new primary's scheduler as the old primary had it: turned off by a person, or running. It comes before
// WakeEvents.
func (o *Roles) InheritScheduler(ctx context.Context, may Permit, stopped bool) error {
	m := &o.s.Stops
	if !o.s.Cfg.ManageEvents || !stopped && !m.noted().SchedulerStopped {
		return nil
	}
	return o.s.Change(ctx, "setting the event scheduler", func(c *Session) error {
		m.update(func() { m.left.SchedulerStopped = stopped })
		if stopped {
			_, err := o.StopScheduler(ctx, c)
			m.update(func() { m.left.SchedulerStopped = true }) // State may have seen it run meanwhile
			return err
		}
		if on, err := c.ReadOnly(ctx); err != nil || on || may.Holds() != nil {
			return err // the promotion starts it
		}
		return o.startScheduler(ctx, c)
	})
}

// MarkScheduler adds to a view whether a person has turned the scheduler off.
func (o *Roles) MarkScheduler(ctx context.Context, view *api.ClientView) error {
	if o.s.Stops.noted().Scheduler && view.Settings["event_scheduler"] == "OFF" { // State tells that from a restart
		if _, err := o.State(ctx); err != nil {
			return err
		}
	}
	view.EventMarks.SchedulerStopped = o.s.Stops.noted().SchedulerStopped
	return nil
}

// EventNames returns db.name for each row.
func EventNames(list []Record) []string {
	names := make([]string, len(list))
	for i, r := range list {
		names[i] = r["db"] + "." + r["name"]
	}
	return names
}

// AlterEvent gives one event a status. It restates the definer and character set, which ALTER EVENT otherwise takes from the
// session.
func (c *Session) AlterEvent(ctx context.Context, may func() error, r Record, status string) error {
	charset, err := Quote(r["cs"])
	if err != nil {
		return err
	}
	collation, err := Quote(r["co"])
	if err != nil {
		return err
	}
	if err := c.Exec(ctx, "take over the event's character set", "SET SESSION character_set_client="+charset+", collation_connection="+collation); err != nil {
		return err
	}
	at := strings.LastIndexByte(r["definer"], '@')
	if at < 0 {
		return fmt.Errorf("definer %q is no account", Clip(r["definer"]))
	}
	definer := sqlquote.Name(r["definer"][:at]) + "@" + sqlquote.Name(r["definer"][at+1:])
	if err := may(); err != nil {
		return err
	}
	err = c.Exec(ctx, strings.ToLower(status)+" event", "ALTER DEFINER="+definer+" EVENT "+sqlquote.Name(r["db"])+"."+sqlquote.Name(r["name"])+" "+status)
	if Answered(err) {
		err = fmt.Errorf("%w: %s.%s: %w", ErrEventsAsleep, r["db"], r["name"], err)
	}
	return err
}

// SleepingEvents returns what AlterEvent needs of the events that replication disabled.
func (o *Roles) SleepingEvents(ctx context.Context, c *Session) ([]Record, error) {
	return c.Query(ctx, "list disabled events", o.sql.SleepingEvents)
}
