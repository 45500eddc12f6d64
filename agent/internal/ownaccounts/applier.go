package ownaccounts

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	applyWithin = 2 * time.Second
	applyLook   = 10 * time.Millisecond
)

// accountErrors say that an account or a grant exists, or that it does not.
var accountErrors = []string{"1133", "1141", "1147", "1269", "1396", "1403", "1410", "3162", "3523"}

var (
	failedQuery = regexp.MustCompile(`(?s)Query: '(.*)`)
	creates     = regexp.MustCompile(`(?i)\bCREATE\s+USER\b`)
	renames     = regexp.MustCompile(`(?i)\bRENAME\s+USER\b`)
	revokes     = regexp.MustCompile("(?i)\\bREVOKE\\s+([\\w\\s,()`]+\\sON\\s[\\w\\s`*.%\\\\-]+?)\\sFROM\\s")
	named       = regexp.MustCompile("(?i)(\\bTO\\s+)?['`\"]?([\\w$.-]+)['`\"]?(?:@['`\"]?([\\w.%:/-]+))?")
)

// stopped is an applier that a statement about accounts has stopped.
type stopped struct {
	channel, place, query string
	connected             bool
}

// stoppedAppliers leaves out a channel whose receiver is stopped: a fence may have done that, and MariaDB would delete its relay log.
func (k *Keeper) stoppedAppliers(ctx context.Context) (list []stopped, _ error) {
	query := "SHOW ALL SLAVES STATUS"
	if k.admin.Flavor == mysql.MySQL {
		query = `SELECT CHANNEL_NAME AS Connection_name, w.LAST_ERROR_NUMBER AS Last_SQL_Errno, w.LAST_ERROR_MESSAGE AS Last_SQL_Error,
w.APPLYING_TRANSACTION AS Gtid_Slave_Pos, IF(c.SERVICE_STATE = 'OFF', 'No', 'Yes') AS Slave_IO_Running, IF(a.SERVICE_STATE = 'OFF', 'No', 'Yes') AS Slave_SQL_Running
FROM performance_schema.replication_applier_status_by_worker w JOIN performance_schema.replication_applier_status a USING (CHANNEL_NAME)
JOIN performance_schema.replication_connection_status c USING (CHANNEL_NAME) WHERE w.LAST_ERROR_NUMBER <> 0`
	}
	channels, err := k.query(ctx, query)
	for _, c := range channels {
		failed := failedQuery.FindStringSubmatch(c["Last_SQL_Error"])
		if failed != nil && c["Slave_SQL_Running"] == "No" && c["Slave_IO_Running"] != "No" && slices.Contains(accountErrors, c["Last_SQL_Errno"]) {
			list = append(list, stopped{c["Connection_name"], c["Gtid_Slave_Pos"], failed[1], c["Slave_IO_Running"] == "Yes"})
		}
	}
	return list, err
}

// preparation returns the statements after which query works as it did at the source, as far as it concerns the kept accounts.
func (k *Keeper) preparation(query string) (statements []string) {
	left := slices.Clone(k.kept.Rows)
	for _, m := range named.FindAllStringSubmatch(query, -1) {
		a := account{m[2], strings.ToLower(cmp.Or(m[3], "%"))}
		its := func(r grantRow) bool { return r.Account == a }
		switch {
		case !k.owns(a):
			continue
		case creates.MatchString(query), renames.MatchString(query) && m[1] != "":
			left = slices.DeleteFunc(left, its)
		case !slices.ContainsFunc(left, its):
			statements = append(statements, "CREATE USER IF NOT EXISTS "+a.String()+" IDENTIFIED BY 'Zr0_"+rand.Text()+"' ACCOUNT LOCK")
		}
		if revoked := revokes.FindStringSubmatch(query); revoked != nil {
			statements = append(statements, "GRANT "+revoked[1]+" TO "+a.String())
		}
	}
	if len(left) < len(k.kept.Rows) {
		removal, _ := changes(k.kept.Rows, left)
		statements = append(statements, removal...)
	}
	return statements
}

// helpAppliers gets an applier past a statement that fails because this site has accounts of its own.
func (k *Keeper) helpAppliers(ctx context.Context) error {
	list, err := k.stoppedAppliers(ctx)
	for _, s := range list {
		statements := k.preparation(s.query)
		if len(statements) > 0 && (s != k.failed || time.Since(k.failedAt) >= retryEvery) {
			return k.help(ctx, s, statements)
		}
	}
	return err
}

func (k *Keeper) help(ctx context.Context, s stopped, statements []string) error {
	locked, release, ok := k.cfg.RoleLock.Try(ctx)
	if !ok {
		return nil
	}
	defer release()
	// Only the wait gives way to an order, because a cancelled statement ends the session.
	if list, err := k.stoppedAppliers(ctx); !slices.Contains(list, s) {
		return err
	}
	k.failed, k.failedAt = s, time.Now()
	if passed, err := k.passLogged(ctx, s); passed || err != nil {
		return err
	}
	k.kept.Mark, k.earlier = mark{}, logEnd{} // the next process must not keep the prepared state
	k.store()
	err := k.admin.Write(ctx, "prepare an account for the source's statement", statements)
	if err == nil {
		err = k.apply(ctx, locked, s)
	}
	return errors.Join(err, k.restore(ctx))
}

// passLogged moves MariaDB's position past a statement with several accounts, which that server has applied to the others and
// has logged in spite of the error. The reconcile loop starts replication again, which fetches the relay log anew.
func (k *Keeper) passLogged(ctx context.Context, s stopped) (bool, error) {
	if k.admin.Flavor != mysql.MariaDB {
		return false, nil
	}
	var position, self string
	if err := k.admin.Conn.QueryRowContext(ctx, "SELECT @@global.gtid_binlog_pos, @@global.server_id").Scan(&position, &self); err != nil {
		return false, err
	}
	logged, _ := gtid.Parse(position) // ahead has the errors
	applied, _ := gtid.Parse(s.place)
	ahead := logged.Without(self).Minus(applied)
	if ahead.Err() != nil || ahead.Count() != 1 {
		return false, ahead.Err()
	}
	if !s.connected { // the relay log may be the only copy
		return true, nil
	}
	if _, err := k.admin.Conn.ExecContext(ctx, "STOP SLAVE ?", s.channel); err != nil {
		return true, err
	}
	_, err := k.admin.Conn.ExecContext(ctx, "SET GLOBAL gtid_slave_pos = ?", applied.Union(logged.Without(self)).String())
	return true, err
}

// apply starts the applier, and waits until it has applied a statement about accounts or has stopped again.
func (k *Keeper) apply(ctx, waiting context.Context, s stopped) error {
	before, err := k.logEnd(ctx)
	if err != nil {
		return err
	}
	start := "START SLAVE ? SQL_THREAD"
	if k.admin.Flavor == mysql.MySQL {
		start = "START REPLICA SQL_THREAD FOR CHANNEL ?"
	}
	if _, err := k.admin.Conn.ExecContext(ctx, start, s.channel); err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(waiting, applyWithin)
	defer cancel()
	for wait.Sleep(waiting, applyLook) {
		if why, err := k.causeSince(ctx, before.mark); why == statement {
			return err
		}
		if list, err := k.stoppedAppliers(ctx); err != nil || len(list) > 0 {
			return err
		}
	}
	return nil
}
