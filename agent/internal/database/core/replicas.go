package core

import (
	"context"
	"fmt"
	"slices"
)

// Readers lists the sessions that may acknowledge this server's commits (R28). A session that comes or goes meanwhile
// can make one reading inconsistent.
func (o *Roles) Readers(ctx context.Context) (Readers, error) {
	c, err := o.s.Session(ctx, o.s.Work)
	if err != nil {
		return Readers{}, err
	}
	defer c.Close()
	r, err := o.replicationSessions(ctx, c)
	if err == nil {
		r.Position, err = o.steps.Logged(ctx, c)
	}
	if err != nil {
		return r, fmt.Errorf("replication sessions of %s: %w", o.s.Cfg.Address, err)
	}
	return r, nil
}

func (o *Roles) replicationSessions(ctx context.Context, c *Session) (r Readers, err error) {
	status, err := o.steps.Status(ctx, c, "count acknowledging sessions", StatusClients)
	if r.Acknowledging = int(status.Uint(StatusClients)); err != nil || r.Acknowledging == 0 {
		return r, err
	}
	registered, err := c.dialect.Replicas(ctx, c)
	if err != nil {
		return r, err
	}
	for _, row := range registered {
		r.Sessions = append(r.Sessions, registeredReader(row))
	}
	replaced, err := o.s.replacedDumpsIfChanged(ctx, c, r.Acknowledging, registered)
	if err != nil {
		return r, err
	}
	for _, d := range replaced {
		if d.Acknowledges { // any other would hide a stranger in the count
			r.Sessions = append(r.Sessions, d.replica)
		}
	}
	if r.Acknowledging <= len(r.Sessions) {
		return r, nil // the process list is expensive on a server with many clients
	}
	dumps, err := c.Query(ctx, "list dump threads", "SELECT ID, USER, HOST, TIME FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%' ORDER BY ID DESC")
	if err != nil {
		return r, err
	}
	dumps = slices.DeleteFunc(dumps, func(d Record) bool {
		return slices.ContainsFunc(replaced, func(old replacedDump) bool { return old.Session.ID == d.Uint("ID") })
	})
	unregistered := len(dumps) - len(registered)
	dumps = slices.DeleteFunc(dumps, func(d Record) bool {
		own := unregistered > 0 && d["USER"] == o.s.Cfg.ReplicationUser && d.Uint("TIME") <= OwnDumpSeconds
		if own {
			unregistered--
			r.Acknowledging--
		}
		return own
	})
	if unregistered > 0 {
		r.Sessions = append(r.Sessions, UnregisteredOf(dumps, registered)...)
	}
	return r, nil
}

// Absent reports whether a replica has no connection to this server. upTo is the last GTID position that an absent
// replica may have acknowledged. A connection to a dead host lasts for minutes, so cut kills the connections from the
// replica's host. A live replica reconnects.
func (o *Roles) Absent(ctx context.Context, id, host string, cut bool) (upTo string, absent bool, err error) {
	c, err := o.s.Session(ctx, o.s.Work)
	if err != nil {
		return "", false, err
	}
	defer c.Close()
	if upTo, absent, err = o.absent(ctx, c, id); err == nil && !absent && cut {
		err = o.s.Cut(ctx, c, id, host)
	}
	if err != nil {
		return "", false, fmt.Errorf("connections of replica %s at %s: %w", id, o.s.Cfg.Address, err)
	}
	return upTo, absent, nil
}

func (o *Roles) absent(ctx context.Context, c *Session, id string) (upTo string, absent bool, err error) {
	list, err := c.dialect.Replicas(ctx, c) // connected replicas only
	if err != nil || slices.ContainsFunc(list, func(r Record) bool { return r["Server_id"] == id }) {
		return "", false, err
	}
	upTo, err = o.steps.Logged(ctx, c) // read after the replica left
	return upTo, err == nil, err
}
