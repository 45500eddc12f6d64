package mysql

import (
	"context"
	"fmt"
	"net"
	"slices"
)

// ownDumpSeconds is the age up to which an unregistered dump of the replication account counts as AcknowledgeReceived's.
const ownDumpSeconds = 3

// Reader is a session that reads the binary log.
type Reader struct {
	ServerID string // empty: the session did not register as a replica
	Host     string
}

// Readers are a source's replication sessions. MariaDB counts the acknowledging sessions, but does not say which they are.
type Readers struct {
	Sessions      []Reader // a stale session and its successor both appear
	Acknowledging int      // without the agents' repeated acknowledgements
	Position      string   // of the binary log, read after the sessions
}

// Readers lists the sessions that may acknowledge this server's commits (R28). A session that comes or goes meanwhile
// can make one reading inconsistent.
func (s *Server) Readers(ctx context.Context) (Readers, error) {
	c, err := s.session(ctx, s.work)
	if err != nil {
		return Readers{}, err
	}
	defer c.close()
	r, err := c.replicationSessions(ctx, s.cfg.ReplicationUser)
	if err == nil {
		r.Position, err = c.value(ctx, "read gtid_binlog_pos", "SELECT @@global.gtid_binlog_pos")
	}
	if err != nil {
		return r, fmt.Errorf("replication sessions of %s: %w", s.cfg.Address, err)
	}
	return r, nil
}

func (c *session) replicationSessions(ctx context.Context, ownUser string) (r Readers, err error) {
	status, err := c.settings(ctx, "count acknowledging sessions", "SHOW GLOBAL STATUS WHERE Variable_name='Rpl_semi_sync_master_clients'")
	if r.Acknowledging = int(status.uint("Rpl_semi_sync_master_clients")); err != nil || r.Acknowledging == 0 {
		return r, err
	}
	registered, err := c.query(ctx, "list replicas", "SHOW SLAVE HOSTS")
	if err != nil {
		return r, err
	}
	for _, row := range registered {
		r.Sessions = append(r.Sessions, Reader{ServerID: row["Server_id"], Host: net.JoinHostPort(row["Host"], row["Port"])})
	}
	if r.Acknowledging <= len(registered) {
		return r, nil // the process list is expensive on a server with many clients
	}
	dumps, err := c.query(ctx, "list dump threads", "SELECT USER, HOST, TIME FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%' ORDER BY ID DESC")
	if err != nil {
		return r, err
	}
	unregistered := len(dumps) - len(registered)
	dumps = slices.DeleteFunc(dumps, func(d record) bool {
		own := unregistered > 0 && d["USER"] == ownUser && d.uint("TIME") <= ownDumpSeconds
		if own {
			unregistered--
			r.Acknowledging--
		}
		return own
	})
	if unregistered > 0 {
		r.Sessions = append(r.Sessions, unregisteredOf(dumps, registered)...)
	}
	return r, nil
}

// unregisteredOf returns the dumps that no registered replica's host explains, or all dumps if the hosts explain each.
func unregisteredOf(dumps, registered []record) []Reader {
	var all, foreign []Reader
	for _, d := range dumps {
		reader := Reader{Host: d["USER"] + "@" + d["HOST"]}
		all = append(all, reader)
		host, _, err := net.SplitHostPort(d["HOST"])
		if err != nil || !slices.ContainsFunc(registered, func(r record) bool { return r["Host"] == host }) {
			foreign = append(foreign, reader)
		}
	}
	if len(foreign) == 0 {
		return all
	}
	return foreign
}
