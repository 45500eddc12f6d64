package ownaccounts

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	applyWithin = 2 * time.Second
	applyLook   = 10 * time.Millisecond
)

// accountErrors say that an account or a grant exists, or that it does not.
var accountErrors = []string{"1133", "1141", "1147", "1269", "1396", "1403", "1410", "3162", "3523"}

var (
	creates = regexp.MustCompile(`(?i)\bCREATE\s+USER\b`)
	renames = regexp.MustCompile(`(?i)\bRENAME\s+USER\b`)
	revokes = regexp.MustCompile("(?i)\\bREVOKE\\s+([\\w\\s,()`]+\\sON\\s[\\w\\s`*.%\\\\-]+?)\\sFROM\\s")
	named   = regexp.MustCompile("(?i)(\\bTO\\s+)?['`\"]?([\\w$.-]+)['`\"]?(?:@['`\"]?([\\w.%:/-]+))?")
)

// stopped is an applier that an error has stopped.
type stopped struct {
	channel, place, errno  string
	query                  string // empty if the error names none
	relayFile, relayOffset string // on MariaDB
	receiving              bool
}

func (k *Restorer) stoppedAppliers(ctx context.Context) (list []stopped, _ error) {
	query := "SHOW ALL SLAVES STATUS"
	if k.admin.Flavor == mysql.MySQL {
		query = `SELECT CHANNEL_NAME AS Connection_name, w.LAST_ERROR_NUMBER AS Last_SQL_Errno, w.LAST_ERROR_MESSAGE AS Last_SQL_Error,
w.APPLYING_TRANSACTION AS Gtid_Slave_Pos, IF(c.SERVICE_STATE = 'OFF', 'No', 'Yes') AS Slave_IO_Running, IF(a.SERVICE_STATE = 'OFF', 'No', 'Yes') AS Slave_SQL_Running
FROM performance_schema.replication_applier_status_by_worker w JOIN performance_schema.replication_applier_status a USING (CHANNEL_NAME)
JOIN performance_schema.replication_connection_status c USING (CHANNEL_NAME) WHERE w.LAST_ERROR_NUMBER <> 0`
	}
	channels, err := k.query(ctx, query)
	for _, c := range channels {
		if c["Slave_SQL_Running"] != "No" || c["Last_SQL_Error"] == "" {
			continue
		}
		_, query, _ := strings.Cut(c["Last_SQL_Error"], "Query: '")
		list = append(list, stopped{
			channel: c["Connection_name"], place: c["Gtid_Slave_Pos"], errno: c["Last_SQL_Errno"], query: query,
			relayFile: c["Relay_Log_File"], relayOffset: c["Relay_Log_Pos"], receiving: c["Slave_IO_Running"] != "No",
		})
	}
	return list, err
}

// accountOf takes a match of named.
func accountOf(m []string) account { return account{m[2], strings.ToLower(cmp.Or(m[3], "%"))} }

// preparation returns the statements after which query works as it did at the source, as far as it concerns the kept accounts.
func (k *Restorer) preparation(query string) (statements []string) {
	left := slices.Clone(k.kept.Rows)
	for _, m := range named.FindAllStringSubmatch(query, -1) {
		a := accountOf(m)
		its := func(r grantRow) bool { return r.Account == a }
		switch {
		case !k.owns(a):
			continue
		case creates.MatchString(query), renames.MatchString(query) && m[1] != "":
			left = slices.DeleteFunc(left, its)
		case !slices.ContainsFunc(left, its):
			statements = append(statements, "CREATE USER IF NOT EXISTS "+a.String()+" IDENTIFIED BY '"+accounts.NewPassword()+"' ACCOUNT LOCK")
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

// helpAppliers gets an applier past a statement that fails because this site has accounts of its own. done is false if the
// next look must try again.
func (k *Restorer) helpAppliers(ctx context.Context) (done bool, _ error) {
	list, err := k.stoppedAppliers(ctx)
	for _, s := range list {
		if s == k.failed && time.Since(k.failedAt) < retryEvery {
			continue
		}
		past, err := k.pastLogged(ctx, s)
		if err != nil {
			return false, err
		}
		if past != "" {
			return k.help(ctx, s, func(context.Context) error { return k.moveTo(ctx, s, past) })
		}
		// A fence may have stopped the receiver, and MariaDB's applier would then delete the relay log at its start.
		if !s.receiving || !slices.Contains(accountErrors, s.errno) {
			continue
		}
		if statements := k.preparation(s.query); len(statements) > 0 {
			return k.help(ctx, s, func(locked context.Context) error { return k.repeat(ctx, locked, s, statements) })
		}
	}
	return true, err
}

// help runs remedy under the role lock, if that is free and the applier is unchanged.
func (k *Restorer) help(ctx context.Context, s stopped, remedy func(locked context.Context) error) (done bool, _ error) {
	locked, release, ok := k.cfg.RoleLock.Try(ctx)
	if !ok {
		return false, nil
	}
	defer release()
	if list, err := k.stoppedAppliers(ctx); !slices.Contains(list, s) {
		return false, err
	}
	k.failed, k.failedAt = s, time.Now()
	return true, remedy(locked)
}

// repeat applies the failed statement to prepared accounts. Only its wait gives way to an order, because a cancelled statement
// ends the session.
func (k *Restorer) repeat(ctx, locked context.Context, s stopped, statements []string) error {
	k.kept.Mark, k.earlier = mark{}, logEnd{} // the next process must not keep the prepared state
	k.store()
	err := k.admin.Write(ctx, "prepare an account for the source's statement", statements)
	if err == nil {
		err = k.apply(ctx, locked, s)
	}
	return errors.Join(err, k.restore(ctx))
}

// apply starts the applier, and waits until it has applied a statement about accounts or has stopped again.
func (k *Restorer) apply(ctx, waiting context.Context, s stopped) error {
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
