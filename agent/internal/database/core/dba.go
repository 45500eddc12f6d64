package core

import (
	"cmp"
	"context"
	"crypto/sha1"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/markers"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// Refusals of CREATE USER.
const (
	numOptionPrevents = 1290 // MariaDB takes no hash under strict_password_validation
	numCannotUser     = 1396 // the account exists, among other causes
	numWeakPassword   = 1819 // validate_password, which is asked even if the account exists
)

// Apply carries out a request, and returns the hosts of the user's accounts before it. Without an action it only reads.
// read_only does not stop an administrator, so Apply itself checks it, and the permit, before each statement.
func (d DBA) Apply(ctx context.Context, s *Server, may Permit, r api.AccountRequest) (hosts []string, err error) {
	if err := d.check(s, r); err != nil {
		return nil, err
	}
	// One request at a time, because each acts on the list of accounts that it has read.
	select {
	case s.accountChange <- struct{}{}:
		defer func() { <-s.accountChange }()
	case <-ctx.Done():
		return nil, fmt.Errorf("wait for another change of an account on %s: %w", s.Cfg.Address, context.Cause(ctx))
	}
	admin, user, err := d.open(ctx, s)
	if err != nil {
		return nil, err
	}
	defer admin.End()
	c := accountChange{Session: admin.Session, AccountRequest: r, may: may}
	if c.variables, err = c.Settings(ctx, "read the settings", "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('aria_block_size', 'partial_revokes')"); err != nil {
		return nil, err
	}
	if r.Action == api.AccountRestore {
		return nil, c.restore(ctx, user)
	}
	rows, err := c.Query(ctx, "list the accounts",
		"SELECT Host AS host, Super_priv AS super, Create_user_priv AS creates, Grant_priv AS grants FROM mysql.user WHERE User = ? AND Host <> ''", r.User)
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		if r.Action != "" && strings.Contains(row["super"]+row["creates"]+row["grants"], "Y") {
			return nil, api.Errorf(api.BadRequest, "%s is an administrator's account, which zero does not change: use SQL", Account(r.User, row["host"]))
		}
		hosts = append(hosts, row["host"])
	}
	if r.Action == "" {
		return hosts, nil
	}
	return hosts, c.run(ctx, hosts)
}

func (d DBA) check(s *Server, r api.AccountRequest) error {
	users := append([]string{d.User, s.Cfg.User, s.Cfg.ReplicationUser, "root", "mariadb.sys", "PUBLIC"}, s.Cfg.AdminUsers...)
	databases := []string{"mysql", "sys", "information_schema", "performance_schema", ChecksDatabase, markers.Database}
	_, unquotable := Quote(r.User + " " + r.Host + " " + r.Database + " " + r.Password)
	switch {
	case r.Action == api.AccountRestore: // it puts nothing of the request into SQL
	case r.User == "" || unquotable != nil || strings.ContainsAny(r.User+r.Host+r.Database, `'\`):
		return api.Errorf(api.BadRequest, "an account needs a name; no name may have a quote or a backslash, and no text a control character")
	case slices.Contains(users, r.User) || strings.HasPrefix(r.User, "zero_") && !ofSite(r) || strings.HasPrefix(r.User, "mysql."):
		return api.Errorf(api.BadRequest, "the account %s belongs to the server or to zero: choose another name", r.User)
	case slices.Contains(databases, strings.ToLower(r.Database)):
		return api.Errorf(api.BadRequest, "the database %s belongs to the server or to zero: choose another name", r.Database)
	case r.Password == "" && (r.Action == api.AccountCreate || r.Action == api.AccountPassword), r.Action == api.AccountCreate && r.Host == "":
		return api.Errorf(api.BadRequest, "the account %s needs a host and a password", r.User)
	}
	return nil
}

// accountChange is a checked request in the administrator's session.
type accountChange struct {
	*Session
	api.AccountRequest
	may       Permit
	variables Record
}

// onMariaDB does not trust the version, which a server's settings can change.
func (c accountChange) onMariaDB() bool { return c.variables["aria_block_size"] != "" }

func (c accountChange) run(ctx context.Context, hosts []string) (err error) {
	if c.Action == api.AccountCreate {
		return c.create(ctx, slices.Contains(hosts, c.Host))
	}
	if len(hosts) == 0 && c.Action != api.AccountDrop {
		return api.Errorf(api.KeyMissing, "the primary has no account %s", c.User)
	}
	if c.Action == api.AccountReplay {
		return c.prepareReplay(ctx, hosts)
	}
	for _, host := range hosts {
		switch account := Account(c.User, strings.ReplaceAll(host, "'", "''")); c.Action {
		case api.AccountGrant:
			err = c.grantChecks(ctx, account, host)
		case api.AccountBinlog:
			err = c.writeAll(ctx, "let "+account+" read the binary log",
				[]string{"GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO " + account, markers.ReaderGrant(c.User, host)})
		case api.AccountPassword:
			err = c.setPassword(ctx, account)
		case api.AccountDrop:
			err = c.write(ctx, "drop "+account, "DROP USER IF EXISTS "+account)
		default:
			err = api.Errorf(api.BadRequest, "this agent knows no action %.32q: upgrade it", c.Action)
		}
		if err != nil {
			return err
		}
	}
	if c.Action == api.AccountDrop {
		return c.dropMarkers(ctx)
	}
	return nil
}

// write runs one statement as an operation of its own, so that a fence waits for one commit at most.
func (c accountChange) write(ctx context.Context, what, statement string) error {
	end, err := c.local.Begin(ctx, "change of an account")
	if err != nil {
		return err
	}
	defer end()
	if fenced, err := c.ReadOnly(ctx); err != nil || fenced {
		return cmp.Or(err, fmt.Errorf("%s: %w: it is read-only", what, ErrFencedMeanwhile))
	}
	if err := c.may.Holds(); err != nil {
		return errors.Join(ErrFencedMeanwhile, err)
	}
	return c.Exec(ctx, what, statement)
}

func (c accountChange) literal() string { return "'" + strings.ReplaceAll(c.Password, "'", "''") + "'" }

func (c accountChange) create(ctx context.Context, exists bool) (err error) {
	if c.Database != "" {
		if err := c.write(ctx, "create the database "+c.Database, "CREATE DATABASE IF NOT EXISTS "+sqlquote.Name(c.Database)); err != nil {
			return err
		}
	}
	account := Account(c.User, c.Host)
	if c.onMariaDB() {
		err = c.createOnMariaDB(ctx, account)
	} else {
		err = c.createOnMySQL(ctx, account)
	}
	if pattern := c.Database; err == nil && pattern != "" {
		if !c.variables.On("partial_revokes") { // GRANT otherwise reads these as wildcards
			pattern = strings.NewReplacer("_", `\_`, "%", `\%`).Replace(pattern)
		}
		err = c.write(ctx, "grant "+c.Database+" to "+account, "GRANT ALL PRIVILEGES ON "+sqlquote.Name(pattern)+".* TO "+account)
	}
	if err == nil && ofSite(c.AccountRequest) {
		err = c.completeSite(ctx, account, exists)
	}
	if err != nil {
		return err
	}
	return c.grantChecks(ctx, account, c.Host)
}

// createOnMariaDB leaves an existing account as it is. MariaDB logs CREATE USER as it was sent, so that gets a hash. A password
// plugin must see an application's password, and does in SET PASSWORD.
func (c accountChange) createOnMariaDB(ctx context.Context, account string) error {
	create := func(by string) error {
		return c.write(ctx, "create "+account, "CREATE USER IF NOT EXISTS "+account+" IDENTIFIED BY "+by)
	}
	once := sha1.Sum([]byte(c.Password))
	if err := create(fmt.Sprintf("PASSWORD '*%X'", sha1.Sum(once[:]))); ErrNumber(err) != numOptionPrevents {
		return err
	}
	if err := create("'" + accounts.NewPassword() + "'"); err != nil {
		return err
	}
	refused := c.setPassword(ctx, account)
	if refused == nil {
		return nil
	}
	// The next try would keep the account, with a password that only the binary log has.
	return errors.Join(refused, c.write(ctx, "drop "+account, "DROP USER IF EXISTS "+account))
}

// createOnMySQL leaves an existing account as it is. It avoids IF NOT EXISTS, with which MySQL 8.0.33 logs the password in clear
// if the account exists. A statement that fails is not logged.
func (c accountChange) createOnMySQL(ctx context.Context, account string) error {
	refused := c.write(ctx, "create "+account, "CREATE USER "+account+" IDENTIFIED BY "+c.literal())
	if n := ErrNumber(refused); n != numCannotUser && n != numWeakPassword {
		return refused
	}
	found, err := c.Query(ctx, "look for "+account, "SELECT 1 FROM mysql.user WHERE User = ? AND Host = ?", c.User, c.Host)
	if err != nil || len(found) == 0 {
		return errors.Join(refused, err)
	}
	return nil
}

// setPassword keeps the account's plugin. Both flavours write only the hash to the binary log. MySQL hides the password in its
// other logs too.
func (c accountChange) setPassword(ctx context.Context, account string) error {
	statement := "ALTER USER " + account + " IDENTIFIED BY " + c.literal()
	if c.onMariaDB() {
		statement = "SET PASSWORD FOR " + account + " = PASSWORD(" + c.literal() + ")"
		const needsSuper = 1227 // an administrator without it may still set passwords
		err := c.Exec(ctx, "keep the password out of the server's logs", "SET SESSION sql_log_off = 1, SESSION slow_query_log = 0")
		if ErrNumber(err) == needsSuper {
			c.local.Log.Warn("the server's general and slow logs may get an account's password", "error", err)
		} else if err != nil {
			return err
		}
	}
	return c.write(ctx, "set the password of "+account, statement)
}

func (c accountChange) grantChecks(ctx context.Context, account, host string) error {
	granted, err := c.Query(ctx, "read the grants", "SELECT 1 FROM mysql.db WHERE User = ? AND Host = ? AND Db = ? AND Execute_priv = 'Y'", c.User, host, ChecksDatabase)
	if err != nil || len(granted) > 0 {
		return err
	}
	return c.write(ctx, "let "+account+" call zero's checks", GrantChecks(account))
}
