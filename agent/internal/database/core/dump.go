package core

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"github.com/zerokeeper/zero/transport/resolve"
)

// ZombieSeconds is the age from which a promotion treats a dump thread as left over from an earlier reign. Younger
// threads serve replicas that have just connected. A replica that was parked for longer reconnects, and keeps its relay log.
const ZombieSeconds = 3

// KillDumps kills the dump threads that are at least age seconds old, and counts them. Stale threads survive a
// partition and delay reconnecting replicas. A live replica reconnects at once.
//
// Commits keep waiting for their acknowledgement even without any dump thread (rpl_semi_sync_master_wait_no_slave=1,
// R22).
func (c *Session) KillDumps(ctx context.Context, age int) (int, error) {
	dumps, err := c.DumpsWhere(ctx, "COMMAND LIKE 'Binlog Dump%' AND TIME >= "+strconv.Itoa(age))
	if err != nil {
		return 0, err
	}
	return len(dumps), c.Kill(ctx, dumps)
}

// DumpsWhere lists the dump threads that a condition on the process list selects.
func (c *Session) DumpsWhere(ctx context.Context, condition string) ([]Killed, error) {
	list, err := c.Query(ctx, "list dump threads", "SELECT ID, USER, HOST FROM information_schema.PROCESSLIST WHERE "+condition)
	if err != nil {
		return nil, err
	}
	dumps := make([]Killed, len(list))
	for i, r := range list {
		dumps[i] = Killed{ID: r.Uint("ID"), User: r["USER"], Host: r["HOST"]}
	}
	return dumps, nil
}

// EndDumps is killDumps with errors only logged: the caller's operation matters more than a replica's delay.
func (s *Server) EndDumps(ctx context.Context, c *Session, age int) {
	n, err := c.KillDumps(ctx, age)
	switch {
	case err != nil:
		s.Log.Warn("old dump threads are left", "error", err)
	case n > 0:
		s.Log.Info("killed the dump threads of an earlier reign", "threads", n)
	}
}

// Cut kills the dump threads of a host, which the server may know by its address or by a name.
func (s *Server) Cut(ctx context.Context, c *Session, id, host string) error {
	ctx, cancel := context.WithTimeout(ctx, s.Cfg.StatementTimeout)
	defer cancel()
	lost, err := resolve.Lookup(ctx, host)
	if err != nil {
		return err
	}
	list, err := c.Query(ctx, "list dump threads", "SELECT ID, USER, HOST FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'")
	if err != nil {
		return err
	}
	var dumps []Killed
	for _, r := range list {
		from, _, err := net.SplitHostPort(r["HOST"])
		if err != nil {
			continue // not over TCP
		}
		peers, err := resolve.Lookup(ctx, from)
		if err != nil {
			s.Log.Debug("a dump thread is of a host that cannot be looked up", "host", from, "error", err)
			continue
		}
		if slices.ContainsFunc(peers.Addrs, func(p netip.Addr) bool { return slices.Contains(lost.Addrs, p) }) {
			dumps = append(dumps, Killed{ID: r.Uint("ID"), User: r["USER"], Host: r["HOST"]})
		}
	}
	if len(dumps) > 0 {
		s.Log.Info("ending the connections of a replica whose agent is lost or whose disk is full", "server_id", id, "host", host, "threads", len(dumps))
	}
	return c.Kill(ctx, dumps)
}
