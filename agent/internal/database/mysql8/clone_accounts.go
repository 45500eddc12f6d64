package mysql8

import (
	"context"
	"errors"
	"strings"
)

// SaveAccounts returns statements that create the accounts of the agent, replication and clones again. The statements
// hold password hashes.
func (s *Server) SaveAccounts(ctx context.Context) (statements []string, err error) {
	c, err := s.PluginSession(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Discard()
	const what = "save zero's accounts"
	if err := c.Exec(ctx, what, "SET SESSION print_identified_with_as_hex=1"); err != nil {
		return nil, err
	}
	cloneUser, _ := s.CloneLogin()
	accounts, err := c.Query(ctx, what, "SELECT User, Host FROM mysql.user WHERE User IN (?, ?, ?) AND User <> ''", s.Cfg.User, s.Cfg.ReplicationUser, cloneUser)
	if err != nil {
		return nil, err
	}
	for _, a := range accounts {
		create, err := c.Value(ctx, what, "SHOW CREATE USER ?@?", a["User"], a["Host"])
		if err != nil {
			return nil, err
		}
		definition := strings.TrimPrefix(create, "CREATE USER ")
		statements = append(statements, "CREATE USER IF NOT EXISTS "+definition, "ALTER USER "+definition)
		grants, err := c.Query(ctx, what, "SHOW GRANTS FOR ?@?", a["User"], a["Host"])
		if err != nil {
			return nil, err
		}
		for _, row := range grants {
			for _, grant := range row {
				statements = append(statements, grant)
			}
		}
	}
	return statements, nil
}

// RestoreAccounts runs the statements of SaveAccounts without the binary log, and turns super_read_only on.
func (s *Server) RestoreAccounts(ctx context.Context, statements []string) error {
	c, err := s.PluginSession(ctx)
	if err != nil {
		return err
	}
	defer c.Discard()
	const what = "restore zero's accounts"
	for _, statement := range append([]string{"SET SESSION sql_log_bin=0", "SET GLOBAL read_only=1, GLOBAL super_read_only=0"}, statements...) {
		if err = c.Exec(ctx, what, statement); err != nil {
			break
		}
	}
	return errors.Join(err, c.Exec(ctx, what, "SET GLOBAL super_read_only=1"))
}
