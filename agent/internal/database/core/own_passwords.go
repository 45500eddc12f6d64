package core

import (
	"context"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// ProbeUser is the proxies' account in a fleet whose passwords zero manages.
const ProbeUser = "zero_probe"

// PasswordChange is what one of zero's accounts shall accept.
type PasswordChange struct {
	Account string // spelled for SQL
	Next    string
	Only    bool   // and no other password
	InUse   string // stays valid unless Only; empty: unknown
}

// PasswordFlavor is how a flavor gives an account two passwords.
type PasswordFlavor interface {
	// StoredPasswords returns the hashes of a user's accounts, by host. It refuses an account of another plugin.
	StoredPasswords(ctx context.Context, c *Session, user string) (map[string][]string, error)
	// PasswordStatements returns nothing if the hashes are right. The password in use stays valid after each statement.
	PasswordStatements(change PasswordChange, hashes []string) []string
	// Unfenced calls write while the administrator may change accounts.
	Unfenced(ctx context.Context, c *Session, write func() error) error
}

// ownPasswords returns the passwords of zero's accounts, by user.
func (s *Server) ownPasswords(agent, replication, probe string) (_ map[string]string, err error) {
	passwords := map[string]string{s.Cfg.User: agent, s.Cfg.ReplicationUser: replication, ProbeUser: probe}
	for _, user := range []string{CloneUser, VerifyUser} {
		passwords[user], err = derivePassword(agent, user)
		if err != nil {
			return nil, err
		}
	}
	return passwords, nil
}

func (s *Server) passwordsInUse() (map[string]string, error) {
	agent, err := s.Cfg.Password()
	if err != nil {
		return nil, err
	}
	replication, err := s.Cfg.ReplicationPassword()
	if err != nil {
		return nil, err
	}
	return s.ownPasswords(agent, replication, "")
}

// SetPasswords implements mysql.DBA.SetPasswords.
func (d DBA) SetPasswords(ctx context.Context, s *Server, order api.PasswordOrder, mariaDB, mySQL PasswordFlavor) error {
	admin, err := d.Open(ctx, s)
	if err != nil {
		return err
	}
	defer admin.End()
	flavor, err := flavorOfAdmin(ctx, admin.Session, mariaDB, mySQL)
	if err != nil {
		return err
	}
	statements, err := s.passwordStatements(ctx, admin.Session, flavor, order)
	if err != nil || len(statements) == 0 {
		return err
	}
	return s.writeUnlogged(ctx, admin.Session, flavor, "change a password of zero", statements)
}

// flavorOfAdmin asks the server, because the agent's own login, which tells the flavor, may be what needs the repair.
func flavorOfAdmin(ctx context.Context, admin *Session, mariaDB, mySQL PasswordFlavor) (PasswordFlavor, error) {
	aria, err := admin.Query(ctx, "read the flavor", "SHOW GLOBAL VARIABLES LIKE 'aria_block_size'")
	if len(aria) > 0 {
		return mariaDB, err
	}
	return mySQL, err
}

// writeUnlogged runs an administrator's statements on this server alone, also if it is read-only.
func (s *Server) writeUnlogged(ctx context.Context, admin *Session, flavor PasswordFlavor, what string, statements []string) error {
	if err := admin.Exec(ctx, "leave the binary log out", "SET SESSION sql_log_bin=0, SESSION lock_wait_timeout=1"); err != nil {
		return err
	}
	for _, statement := range statements {
		if err := s.writeUnfenced(ctx, admin, flavor, what, statement); err != nil {
			return err
		}
	}
	return nil
}

// writeUnfenced is an operation of its own, so that a switch waits for one statement at most.
func (s *Server) writeUnfenced(ctx context.Context, c *Session, flavor PasswordFlavor, what, statement string) error {
	end, err := s.Begin(ctx, "change of zero's accounts")
	if err != nil {
		return err
	}
	defer end()
	ctx = context.WithoutCancel(ctx) // each statement has its timeout, and a lifted fence must return
	return flavor.Unfenced(ctx, c, func() error { return c.Exec(ctx, what, statement) })
}

func (s *Server) passwordStatements(ctx context.Context, c *Session, flavor PasswordFlavor, order api.PasswordOrder) (statements []string, _ error) {
	inUse, err := s.passwordsInUse()
	if err != nil {
		return nil, err
	}
	next, err := s.ownPasswords(order.Agent, order.Replication, order.Probe)
	if err != nil {
		return nil, err
	}
	for user, password := range next {
		accounts, err := flavor.StoredPasswords(ctx, c, user)
		if err != nil {
			return nil, err
		}
		if len(accounts) == 0 && user != CloneUser && user != VerifyUser {
			return nil, fmt.Errorf("the server has no account %s: `zeroctl status` says how to restore it", user)
		}
		if order.Step == api.PasswordsCheck {
			continue
		}
		for host, hashes := range accounts {
			account := Account(user, strings.ReplaceAll(host, "'", "''"))
			change := PasswordChange{Account: account, Next: password, Only: order.Step == api.PasswordsDiscard, InUse: inUse[user]}
			statements = append(statements, flavor.PasswordStatements(change, hashes)...)
		}
	}
	return statements, nil
}

// OtherPlugin is the error of StoredPasswords.
func OtherPlugin(user, host, has, wanted string) error {
	return fmt.Errorf("the account %s logs in with %s, and zero changes only passwords of %s: give it that plugin again", Account(user, host), has, wanted)
}
