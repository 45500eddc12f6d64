package core

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// restoreLimit bounds the part of a restore that its caller cannot cancel.
	restoreLimit = 10 * time.Minute
	// refusalsShown bounds the refused statements that an error names.
	refusalsShown = 5
)

// objectGone are the refusals of a GRANT on a column, table or routine that does not exist. Such a grant permitted nothing.
var objectGone = []uint16{1054, 1146, 1305}

// restore writes the accounts that the primary enforces back into grant tables that a dump has replaced. The dump's other
// accounts stay. The statements are logged, because the dump was: replicas and replays of the binary log need both. Each
// statement also works on a replica that has restarted since the dump.
func (c accountChange) restore(ctx context.Context, dba string) error {
	if err := c.prepareRestore(ctx); err != nil {
		return err
	}
	accounts, err := c.activeAccounts(ctx)
	if err != nil {
		return err
	}
	// This comes first, because it shows that commits are acknowledged.
	if err := c.restorePlugins(ctx); err != nil {
		return err
	}
	// After FLUSH PRIVILEGES, only this process knows the accounts.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), restoreLimit)
	defer cancel()
	slices.SortStableFunc(accounts, func(a, b activeAccount) int { return cmp.Compare(c.ownerOf(a, dba), c.ownerOf(b, dba)) })
	return errors.Join(c.restoreAccounts(ctx, accounts, dba), c.restoreChecks(ctx))
}

// prepareRestore makes the session read what SHOW prints, and refuses a server that would not take the accounts back.
func (c accountChange) prepareRestore(ctx context.Context) error {
	const what = "prepare the session"
	if !c.onMariaDB() {
		return c.Exec(ctx, what, "SET SESSION sql_mode = '', sql_quote_show_create = 1, print_identified_with_as_hex = 1")
	}
	validators, err := c.Query(ctx, what,
		"SELECT 1 FROM information_schema.PLUGINS WHERE PLUGIN_TYPE = 'PASSWORD VALIDATION' AND PLUGIN_STATUS = 'ACTIVE' AND @@global.strict_password_validation")
	if err != nil {
		return err
	}
	if len(validators) > 0 {
		return api.Errorf(api.Conflict, "the primary takes no hashed passwords, so nothing was changed: turn strict_password_validation off there until the accounts are back")
	}
	return c.Exec(ctx, what, "SET SESSION sql_mode = 'NO_AUTO_CREATE_USER', sql_quote_show_create = 1")
}

// accountOwner says whose an account is, in the order of restoring.
type accountOwner int

const (
	ownerDBA accountOwner = iota // the session depends on it
	ownerZero
	ownerSite
)

func (c accountChange) ownerOf(a activeAccount, dba string) accountOwner {
	switch cfg := c.local.Cfg; {
	case a.user == dba:
		return ownerDBA
	case a.name == publicRole, strings.HasPrefix(a.user, "zero_"), a.user != "" && slices.Contains([]string{cfg.User, cfg.ReplicationUser, c.User}, a.user):
		return ownerZero
	}
	return ownerSite
}

// restoreAccounts repeats the accounts with a refused statement for as long as that helps, because one may need another as its role.
func (c accountChange) restoreAccounts(ctx context.Context, accounts []activeAccount, dba string) error {
	for len(accounts) > 0 {
		// CREATE USER and GRANT need the server's memory to match its tables. A reload skips the rows of accounts that do not exist yet.
		if err := c.write(ctx, "reload the grant tables", "FLUSH PRIVILEGES"); err != nil {
			return err
		}
		var left []activeAccount
		var refusals []error
		for _, a := range accounts {
			refusal, err := c.restoreAccount(ctx, a, c.ownerOf(a, dba))
			if err != nil {
				return err
			}
			if refusal != nil {
				left, refusals = append(left, a), append(refusals, refusal)
			}
		}
		if len(left) == len(accounts) {
			return fmt.Errorf("the accounts are back except for %d, which you must complete with SQL on the primary: %w",
				len(left), errors.Join(refusals[:min(len(refusals), refusalsShown)]...))
		}
		accounts = left
	}
	return nil
}

// restoreAccount goes on after a refused GRANT, and returns the first refusal.
func (c accountChange) restoreAccount(ctx context.Context, a activeAccount, owner accountOwner) (refusal, err error) {
	what := "restore " + a.name
	has, err := c.recreate(ctx, what, a)
	if ErrNumber(err) != 0 {
		return err, nil
	} else if err != nil {
		return nil, err
	}
	// The primary may have got zero's accounts back by itself, outside the binary log, so the replicas need them in any case.
	complete := !slices.ContainsFunc(a.grants, func(grant string) bool { return !slices.Contains(has, grant) })
	if complete && owner != ownerZero {
		return nil, nil
	}
	for _, grant := range a.grants {
		err := c.write(ctx, what, grant)
		switch number := ErrNumber(err); {
		case err == nil, slices.Contains(objectGone, number):
		case number == 0:
			return nil, err
		default:
			refusal = cmp.Or(refusal, err)
		}
	}
	return refusal, nil
}

// recreate makes an account exist as it is defined, whether or not a server has it, and returns the grants that it then has.
func (c accountChange) recreate(ctx context.Context, what string, a activeAccount) ([]string, error) {
	if a.name == publicRole {
		return nil, nil
	}
	create, drop := "CREATE USER IF NOT EXISTS "+a.definition, "DROP USER IF EXISTS "+a.name
	if a.definition == "" {
		create, drop = "CREATE ROLE IF NOT EXISTS "+a.name, "DROP ROLE IF EXISTS "+a.name
	}
	if err := c.write(ctx, what, create); err != nil {
		return nil, err
	}
	has, err := c.grantsOf(ctx, a.name)
	switch {
	case err != nil:
	case len(has) == 0: // a partly loaded dump has left some of its grants, which IF NOT EXISTS takes for the account
		err = c.writeAll(ctx, what, []string{drop, create})
	case a.definition != "" && !emptyPassword.MatchString(a.definition): // without a hash, ALTER USER would expire the password
		err = c.write(ctx, what, "ALTER USER "+a.definition)
	}
	return has, err
}

// restorePlugins lists the loaded plugins that zero needs in mysql.plugin, from which the next start loads them. The dump may
// list semi-sync under its other names, which exclude the loaded ones.
func (c accountChange) restorePlugins(ctx context.Context) error {
	const what = "restore mysql.plugin"
	loaded, err := c.Query(ctx, what, `SELECT CONCAT(QUOTE(PLUGIN_NAME), ', ', QUOTE(PLUGIN_LIBRARY)) AS plugin FROM information_schema.PLUGINS
WHERE PLUGIN_LIBRARY REGEXP '^(semisync_[a-z]+|mysql_clone|auth_socket|metadata_lock_info)[.]so$'`)
	if err != nil {
		return err
	}
	// Row events would stop a replica that has installed the plugins again by itself.
	statements := []string{"SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ", "SET SESSION binlog_format = STATEMENT", "DELETE FROM mysql.plugin WHERE dl LIKE 'semisync%'"}
	for _, row := range loaded {
		statements = append(statements, "REPLACE INTO mysql.plugin (name, dl) VALUES ("+row["plugin"]+")")
	}
	return c.writeAll(ctx, what, append(statements, "SET SESSION binlog_format = DEFAULT"))
}

// restoreChecks creates the procedure of ChecksDatabase, because MariaDB keeps routines in the database mysql too.
func (c accountChange) restoreChecks(ctx context.Context) error {
	s := c.local
	if !c.onMariaDB() || !s.Cfg.StrictAccounts {
		return nil
	}
	agent, err := s.TryLocal(ctx, s.Cfg.User, s.Cfg.Password, func(own *Session) (Access, error) {
		access, _, err := own.Account(ctx, s.Cfg.User)
		return access, err
	})
	if err != nil {
		return fmt.Errorf("find the definer of the procedure in %s: %w", ChecksDatabase, err)
	}
	prepare, create := ChecksSQL(InitParams{AgentUser: agent.User, AgentHosts: []string{agent.Host}})
	statements := append(prepare, "USE "+ChecksDatabase, create) // filters judge DDL by the current database
	return c.writeAll(ctx, "restore "+ChecksDatabase, append(statements, accounts.Procedures(true, Account(agent.User, agent.Host), c.User)...))
}
