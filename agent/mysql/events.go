package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// ErrEventsAsleep is returned by WakeEvents if events that are to run stay disabled.
var ErrEventsAsleep = errors.New("events that ran on the old primary are disabled here")

// events names the enabled events, and the events that replication disabled.
func (c *session) events(ctx context.Context) (enabled, asleep []string, err error) {
	list, err := c.query(ctx, "list events", "SELECT db, name, status FROM mysql.event WHERE status <> 'DISABLED' ORDER BY db, name")
	for _, r := range list {
		into := &asleep
		if r["status"] == "ENABLED" {
			into = &enabled
		}
		if len(*into) < api.MaxEvents {
			*into = append(*into, r["db"]+"."+r["name"])
		}
	}
	return enabled, asleep, err
}

// noEvents returns the reason why WakeEvents cannot work on this server, or "".
func (s *Server) noEvents(ctx context.Context, c *session) (string, error) {
	if !s.cfg.ManageEvents {
		return "its agent does not manage events (--manage-events)", nil
	}
	granted, err := c.value(ctx, "read privileges", `SELECT COUNT(*) FROM information_schema.USER_PRIVILEGES
WHERE PRIVILEGE_TYPE='EVENT' AND REPLACE(GRANTEE,'''','')=CURRENT_USER()`)
	if err != nil || granted != "0" {
		return "", err
	}
	return "its agent's account lacks a privilege (GRANT EVENT, SET USER): run again what zeroagent init --print-sql --manage-events prints", nil
}

// WakeEvents enables the named events that replication disabled, and keeps their definers. The change replicates and
// disables the events on all replicas, including the old primary. read_only does not stop the agent's account, so
// WakeEvents takes turns with fences. It returns ErrFencedMeanwhile if the server is read-only or may does not hold.
func (s *Server) WakeEvents(ctx context.Context, may Permit, names []string) (woken []string, err error) {
	end, err := s.begin(ctx, "enabling events")
	if err != nil {
		return nil, err
	}
	defer end()
	woken, err = ask(ctx, s, s.waking, func(inner context.Context, c *session) ([]string, error) {
		defer c.discard()                                                       // wake changes the session's character set
		mayStill := func() error { return errors.Join(ctx.Err(), may.Holds()) } // the turn ends with ctx
		return s.wakeEvents(inner, c, mayStill, names)
	})
	if err != nil {
		return woken, fmt.Errorf("events of %s: %w", s.cfg.Address, err)
	}
	return woken, nil
}

func (s *Server) wakeEvents(ctx context.Context, c *session, may func() error, names []string) (woken []string, err error) {
	list, err := c.sleepingEvents(ctx)
	if err != nil {
		return nil, err
	}
	list = slices.DeleteFunc(list, func(r record) bool { return !slices.Contains(names, r["db"]+"."+r["name"]) })
	if len(list) == 0 {
		return nil, nil
	}
	why, err := s.noEvents(ctx, c)
	if err == nil && why != "" {
		return nil, fmt.Errorf("%w: %s: %s", ErrEventsAsleep, listed(eventNames(list)), why)
	}
	writable := func() error {
		on, err := c.readOnly(ctx)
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
			err = c.wake(ctx, writable, r)
		}
		if err != nil {
			return woken, err
		}
		woken = append(woken, r["db"]+"."+r["name"])
	}
	return woken, nil
}

// sleepingEvents returns what wake needs of the events that replication disabled.
func (c *session) sleepingEvents(ctx context.Context) ([]record, error) {
	return c.query(ctx, "list disabled events", `SELECT db, name, definer, character_set_client AS cs, collation_connection AS co
FROM mysql.event WHERE status='SLAVESIDE_DISABLED' ORDER BY db, name`)
}

func eventNames(list []record) []string {
	names := make([]string, len(list))
	for i, r := range list {
		names[i] = r["db"] + "." + r["name"]
	}
	return names
}

// wake enables one event.
func (c *session) wake(ctx context.Context, may func() error, r record) error {
	return c.alterEvent(ctx, may, r, "ENABLE")
}

// alterEvent gives one event a status. It restates the definer and character set, which ALTER EVENT otherwise takes from the
// session.
func (c *session) alterEvent(ctx context.Context, may func() error, r record, status string) error {
	charset, err := quote(r["cs"])
	if err != nil {
		return err
	}
	collation, err := quote(r["co"])
	if err != nil {
		return err
	}
	if err := c.exec(ctx, "take over the event's character set", "SET SESSION character_set_client="+charset+", collation_connection="+collation); err != nil {
		return err
	}
	at := strings.LastIndexByte(r["definer"], '@')
	if at < 0 {
		return fmt.Errorf("definer %q is no account", clip(r["definer"]))
	}
	definer := identifier(r["definer"][:at]) + "@" + identifier(r["definer"][at+1:])
	if err := may(); err != nil {
		return err
	}
	err = c.exec(ctx, strings.ToLower(status)+" event", "ALTER DEFINER="+definer+" EVENT "+identifier(r["db"])+"."+identifier(r["name"])+" "+status)
	if errNumber(err) != 0 {
		err = fmt.Errorf("%w: %s.%s: %w", ErrEventsAsleep, r["db"], r["name"], err)
	}
	return err
}

// identifier quotes a name.
func identifier(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }
