package mysql8

import (
	"context"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// RewindAccounts returns SQL for restored data, with one statement on each line. It replaces the named users with this server's.
func (s *Server) RewindAccounts(ctx context.Context, users ...string) (string, error) {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return "", err
	}
	defer c.Discard() // the session gets a setting
	const what = "read zero's accounts, which needs SELECT on mysql.*"
	if err := c.Exec(ctx, what, "SET SESSION print_identified_with_as_hex=1"); err != nil {
		return "", err
	}
	var b strings.Builder
	for _, user := range users {
		hosts, err := c.Query(ctx, what, "SELECT Host FROM mysql.user WHERE User=? AND User <> '' ORDER BY Host", user)
		if err != nil {
			return "", err
		}
		if len(hosts) > 0 {
			fmt.Fprintf(&b, "SET @zero_sql = (SELECT IFNULL(CONCAT('DROP USER ', GROUP_CONCAT(QUOTE(User), '@', QUOTE(Host))), 'DO 0') "+
				"FROM mysql.user WHERE User=_utf8mb4 X'%x');\nPREPARE zero_sql FROM @zero_sql;\nEXECUTE zero_sql;\n", user)
		}
		for _, h := range hosts {
			for _, show := range []string{"SHOW CREATE USER ?@?", "SHOW GRANTS FOR ?@?"} {
				err := c.Each(ctx, what, show, func(r core.Record) error {
					for _, statement := range r {
						b.WriteString(statement + ";\n")
					}
					return nil
				}, user, h["Host"])
				if err != nil {
					return "", err
				}
			}
		}
	}
	return b.String(), nil
}

// CanStopEvents returns nil, because super_read_only stops the scheduler.
func (s *Server) CanStopEvents(context.Context) error { return nil }

// Events returns the status of each event, by DB.NAME.
func (s *Server) Events(ctx context.Context) (map[string]string, error) {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	status := map[string]string{}
	err = c.Each(ctx, "list events", "SELECT CONCAT(event_schema, '.', event_name) AS name, status AS status FROM information_schema.events",
		func(r core.Record) error {
			status[r["name"]] = r["status"]
			return nil
		})
	return status, err
}

// CanBeginHistory refuses a server with a source, which does not run on restored data.
func (s *Server) CanBeginHistory(ctx context.Context) error {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	r, _, err := c.Replication(ctx)
	if err == nil && r != nil {
		return fmt.Errorf("%s has a source, so it does not run on the restored data", s.Cfg.Address)
	}
	return err
}

// BeginHistory returns the server's set. On MySQL the restored data has the beginning of its history before the server starts.
func (s *Server) BeginHistory(ctx context.Context, _ core.NewHistory) (position string, notes []string, err error) {
	p, err := s.Provenance(ctx)
	return p.State, nil, err
}
