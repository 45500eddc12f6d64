package upstream

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// mysqlBypass follows roles to the accounts that have them. An unlocked account can log in, and a role cannot.
const mysqlBypass = `WITH RECURSIVE holders AS (
SELECT User, Host FROM mysql.user WHERE Super_priv = 'Y'
UNION SELECT USER, HOST FROM mysql.global_grants WHERE PRIV = 'CONNECTION_ADMIN'
UNION SELECT TO_USER, TO_HOST FROM mysql.role_edges JOIN holders ON FROM_USER = holders.User AND FROM_HOST = holders.Host)
SELECT CONCAT(QUOTE(User), '@', QUOTE(Host)) AS name FROM holders JOIN mysql.user USING (User, Host) WHERE account_locked = 'N' ORDER BY 1`

// superUsers is for the versions before that query's tables, and before MariaDB's global_priv.
const superUsers = "SELECT CONCAT(QUOTE(User), '@', QUOTE(Host)) AS name FROM mysql.user WHERE Super_priv = 'Y' ORDER BY 1"

// ForeignUsers is the SQL list of the users that a dump leaves out: those of zero (R51), of the server itself, and of providers.
// A provider's roles are copied, because applications have their privileges through them.
const ForeignUsers = "'zero_agent', 'zero_repl', 'zero_probe', 'zero_backup', 'zero_clone', 'zero_verify', " +
	"'mariadb.sys', 'mysql.sys', 'mysql.session', 'mysql.infoschema', 'debian-sys-maint', " +
	"'rdsadmin', 'rdsrepladmin', 'rdsproxyadmin', 'azure_superuser', 'aliyun_root', 'ociadmin', 'ocirpl', " +
	"'cloudsqladmin', 'cloudsqlreplica', 'cloudsqlimport', 'cloudsqlexport', 'cloudsqloneshot', 'cloudsqlapplier', 'cloudsqlobservabilityadmin'"

func (i *inspection) listBypass(ctx context.Context) error {
	if !i.order.Source.Outside || i.theirs.on("super_read_only") {
		return nil
	}
	names, err := i.bypass(ctx)
	if errNumber(err) != 0 {
		i.warn("does not show which accounts can write in spite of read_only (%s): grant %s SELECT ON mysql.*, or check them yourself",
			mysql.Plain(err), i.order.Source.User)
		return nil
	}
	if len(names) > maxListed {
		i.warn("has %d more accounts that can write in spite of read_only", len(names)-maxListed)
	}
	i.Bypass = names[:min(len(names), maxListed)]
	if copied := notAdmins(i.Bypass, mysql.AccountsOf(i.db).AdminUsers()); len(copied) > 0 && i.flavor == mysql.MariaDB {
		i.warn("has accounts that read_only does not stop, for which this group will refuse switchovers (%s): revoke READ_ONLY ADMIN (and SUPER) "+
			"from them, or list them beside root under admin-users in each host's zeroagent.yaml, and restart the agents", strings.Join(copied, ", "))
	}
	return err
}

// notAdmins returns the quoted accounts that a dump copies, and that belong to no administrator.
func notAdmins(accounts, admins []string) []string {
	return slices.DeleteFunc(slices.Clone(accounts), func(account string) bool {
		user, _, _ := strings.Cut(strings.TrimPrefix(account, "'"), "'@'")
		return slices.Contains(admins, user) || strings.Contains(ForeignUsers, "'"+user+"'") || account == "'root'@'localhost'"
	})
}

func (i *inspection) bypass(ctx context.Context) (names []string, _ error) {
	query := superUsers
	switch {
	case i.flavor == mysql.MariaDB && i.version.AtLeast(10, 4):
		return mysql.MariaDBBypass(ctx, i.source.Conn, i.version, queryTimeout)
	case i.flavor == mysql.MySQL && i.version.AtLeast(8, 0):
		query = mysqlBypass
	}
	list, err := i.source.rows(ctx, query)
	for _, r := range list {
		names = append(names, r["name"])
	}
	return names, err
}

// watchStill reads the position before and after the order's time. The source counts as read-only if it was so at both ends.
func (i *inspection) watchStill(ctx context.Context) error {
	if i.order.StillMS == 0 {
		return nil
	}
	before, _, err := i.markedSample(ctx)
	if err != nil {
		return err
	}
	if !wait.Sleep(ctx, time.Duration(i.order.StillMS)*time.Millisecond) {
		return ctx.Err()
	}
	now, committing, err := i.markedSample(ctx)
	for tries := 1; err == nil && !committing.Empty() && tries < commitTries && wait.Sleep(ctx, commitPause); tries++ {
		now, committing, err = i.markedSample(ctx)
	}
	if err != nil {
		return err
	}
	if err := i.judgeWrites(ctx, cmp.Or(i.order.Since, before.logged.String()), now); err != nil {
		return err
	}
	written := now.logged.Minus(before.logged)
	if i.Housekeeping != "" {
		written = written.Without(i.Housekeeping)
	}
	switch {
	case i.fed != "":
		i.warn("%s", i.fed)
	case !written.Empty() || written.Err() != nil || !committing.Empty():
		i.warn("still logs transactions: stop the sessions and events that write there")
	default:
		i.Still = true
	}
	now.readOnly = now.readOnly && before.readOnly
	i.record(now)
	return nil
}

// A provider's heartbeat may be committing at the moment of a look.
const commitTries, commitPause = 10, 50 * time.Millisecond

// judgeWrites sets Housekeeping.
func (i *inspection) judgeWrites(ctx context.Context, since string, now sample) error {
	if since == now.logged.String() {
		return nil
	}
	only, err := i.onlyHousekeeping(ctx, since, now.origin)
	if only {
		i.Housekeeping = now.origin
	}
	return err
}

// watchFormer judges what a former source has written since the cut-over. It needs nothing that a refusal could be about.
func (i *inspection) watchFormer(ctx context.Context) error {
	if i.order.Since == "" || i.order.StillMS != 0 {
		return nil
	}
	now, _, err := i.markedSample(ctx)
	if err != nil {
		return err
	}
	i.record(now)
	return i.judgeWrites(ctx, i.order.Since, now)
}
