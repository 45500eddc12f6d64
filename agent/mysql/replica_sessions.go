package mysql

import (
	"context"
	"fmt"
	"net"
	"slices"
)

// Absent reports whether a replica has no connection to this server. upTo is the last GTID position that an absent
// replica may have acknowledged. A connection to a dead host lasts for minutes, so cut kills the connections from the
// replica's host. A live replica reconnects.
func (s *Server) Absent(ctx context.Context, id, host string, cut bool) (upTo string, absent bool, err error) {
	c, err := s.session(ctx, s.work)
	if err != nil {
		return "", false, err
	}
	defer c.close()
	if upTo, absent, err = c.absent(ctx, id); err == nil && !absent && cut {
		err = s.cut(ctx, c, id, host)
	}
	if err != nil {
		return "", false, fmt.Errorf("connections of replica %s at %s: %w", id, s.cfg.Address, err)
	}
	return upTo, absent, nil
}

func (c *session) absent(ctx context.Context, id string) (upTo string, absent bool, err error) {
	list, err := c.query(ctx, "list replicas", "SHOW SLAVE HOSTS") // connected replicas only
	if err != nil || slices.ContainsFunc(list, func(r record) bool { return r["Server_id"] == id }) {
		return "", false, err
	}
	upTo, err = c.value(ctx, "read gtid_binlog_pos", "SELECT @@global.gtid_binlog_pos") // read after the replica left
	return upTo, err == nil, err
}

// cut kills the dump threads of a host, which the server may know by its address or by a name.
func (s *Server) cut(ctx context.Context, c *session, id, host string) error {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.StatementTimeout)
	defer cancel()
	addresses, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return err
	}
	list, err := c.query(ctx, "list dump threads", "SELECT ID, USER, HOST FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'")
	if err != nil {
		return err
	}
	var dumps []Killed
	for _, r := range list {
		from, _, err := net.SplitHostPort(r["HOST"])
		if err != nil {
			continue // not over TCP
		}
		peers, err := net.DefaultResolver.LookupHost(ctx, from)
		if err != nil {
			s.log.Debug("a dump thread is of a host that cannot be looked up", "host", from, "error", err)
			continue
		}
		if slices.ContainsFunc(peers, func(p string) bool { return slices.Contains(addresses, p) }) {
			dumps = append(dumps, Killed{ID: r.uint("ID"), User: r["USER"], Host: r["HOST"]})
		}
	}
	if len(dumps) > 0 {
		s.log.Info("ending the connections of a replica whose agent is lost", "server_id", id, "host", host, "threads", len(dumps))
	}
	return c.kill(ctx, dumps)
}
