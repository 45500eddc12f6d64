package testkit

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// baseline is what a server has before any test.
type baseline struct {
	globals map[string]string // each variable's value, as SQL
	objects []string          // the statements that would drop each database, account and role
}

const (
	globalsQuery = `SELECT VARIABLE_NAME name, IF(VARIABLE_TYPE RLIKE 'INT|DOUBLE', GLOBAL_VALUE, QUOTE(GLOBAL_VALUE)) value
		FROM information_schema.SYSTEM_VARIABLES
		WHERE READ_ONLY = 'NO' AND VARIABLE_SCOPE != 'SESSION ONLY' AND VARIABLE_NAME NOT IN ('GTID_BINLOG_STATE', 'GTID_SLAVE_POS')`
	objectsQuery = "SELECT CONCAT('DROP DATABASE `', REPLACE(SCHEMA_NAME, '`', '``'), '`') statement FROM information_schema.SCHEMATA" + `
		UNION ALL SELECT IF(Host = '', CONCAT('DROP ROLE ', QUOTE(User)), CONCAT('DROP USER ', QUOTE(User), '@', QUOTE(Host)))
		COLLATE utf8mb3_general_ci FROM mysql.global_priv`
	clientsQuery = `SELECT ID, USER, COMMAND, STATE FROM information_schema.PROCESSLIST
		WHERE ID != CONNECTION_ID() AND USER NOT IN ('system user', 'event_scheduler') AND (COMMAND LIKE 'Binlog Dump%') = ?`
)

func (m *Instance) baseline(ctx context.Context) (baseline, error) {
	b := baseline{globals: map[string]string{}}
	globals, err := m.Rows(ctx, m.Pick(globalsQuery, mysqlGlobalsQuery))
	if err != nil {
		return b, err
	}
	for _, row := range globals {
		b.globals[row["name"]] = row["value"]
	}
	objects, err := m.Rows(ctx, m.Pick(objectsQuery, mysqlObjectsQuery))
	for _, row := range objects {
		b.objects = append(b.objects, row["statement"])
	}
	return b, err
}

// reset removes what the last test left: a dead or paused process, sessions, replication, prepared XA transactions, new databases and
// accounts, changed global variables, and the binary log. It does not restore the grants of Prepare's accounts.
//
// Each step ends on all servers before the next begins, because a server's step may wait for another server.
func (g *Group) reset(ctx context.Context) error {
	for _, step := range []func(i int) error{
		func(i int) error { return g.Servers[i].revive(ctx) },
		func(i int) error { return g.Servers[i].killSessions(ctx, false) },
		func(i int) error { return g.Servers[i].forgetSource(ctx) },
		func(i int) error { return g.Servers[i].killSessions(ctx, true) }, // a dump thread outlives its replica, and counts as an acknowledger
		func(i int) error { return g.Servers[i].restore(ctx, g.baselines[i]) },
	} {
		if err := g.each(step); err != nil {
			return fmt.Errorf("reset: %w", err)
		}
	}
	return nil
}

// revive makes the server answer, and releases the commits that wait for an acknowledgement.
func (s *Server) revive(ctx context.Context) error {
	s.Resume()
	if s.altered {
		s.Kill()
	}
	s.Wrap = nil
	if !s.Running() {
		if err := s.Start(ctx); err != nil {
			return err
		}
	}
	s.db.SetMaxIdleConns(0) // drops root's sessions with their variables and locks
	s.db.SetMaxIdleConns(1)
	if err := s.releaseCommits(ctx); err != nil {
		return err
	}
	return s.Exec(ctx, "SET GLOBAL event_scheduler=OFF")
}

// killSessions ends either the dump threads or all other clients, and waits until they are gone.
func (m *Instance) killSessions(ctx context.Context, dumps bool) error {
	return poll(ctx, func(ctx context.Context) error {
		sessions, err := m.Rows(ctx, clientsQuery, dumps)
		if err != nil || len(sessions) == 0 {
			return err
		}
		for _, session := range sessions {
			_, _ = m.db.ExecContext(ctx, "KILL "+session["ID"]) // it may be gone; the next attempt lists the survivors
		}
		return fmt.Errorf("%s still has the sessions %v", m.cfg.Name, sessions)
	})
}

func (m *Instance) restore(ctx context.Context, want baseline) error {
	statements := []string{"SET SESSION sql_log_bin=0, foreign_key_checks=0"}
	prepared, err := m.Rows(ctx, m.Pick("XA RECOVER FORMAT='SQL'", "XA RECOVER"))
	if err != nil {
		return err
	}
	for _, row := range prepared {
		statements = append(statements, "XA ROLLBACK "+m.Pick(row["data"], mysqlXID(row)))
	}
	have, err := m.baseline(ctx)
	if err != nil {
		return err
	}
	for _, drop := range have.objects {
		if !slices.Contains(want.objects, drop) {
			statements = append(statements, drop)
		}
	}
	for name, value := range want.globals {
		if have.globals[name] != value && !(m.Flavor() == FlavorMySQL && strings.HasSuffix(name, "read_only")) {
			statements = append(statements, "SET GLOBAL "+strings.ToLower(name)+"="+value)
		}
	}
	if m.Flavor() == FlavorMariaDB {
		return m.Exec(ctx, append(statements, "RESET MASTER", "SET GLOBAL gtid_slave_pos=''")...)
	}
	if statements, err = m.aroundRestore(ctx, statements, want); err != nil {
		return err
	}
	return m.Exec(ctx, statements...)
}
