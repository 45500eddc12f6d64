package ownaccounts

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// MariaDB applies a statement with several accounts to those for which it works, and logs it together with its error. The
// applier then stops before a transaction that the server has, with one of accountErrors or one of these.
const (
	otherOutcome = "0"    // the statement was logged with an error upstream, and had none here
	loggedBefore = "1950" // the applier was started again
)

// relayEvents bounds the search for the statement at which an applier stands.
const relayEvents = 100

// pastLogged returns the position after such a statement if it names a kept account, and otherwise "".
func (k *Restorer) pastLogged(ctx context.Context, s stopped) (_ string, err error) {
	known := s.errno == otherOutcome || s.errno == loggedBefore || slices.Contains(accountErrors, s.errno)
	if k.admin.Flavor != mysql.MariaDB || !known {
		return "", nil
	}
	var position, self string
	if err := k.admin.Conn.QueryRowContext(ctx, "SELECT @@global.gtid_binlog_pos, @@global.server_id").Scan(&position, &self); err != nil {
		return "", err
	}
	logged, _ := gtid.Parse(position) // ahead has the errors
	applied, _ := gtid.Parse(s.place)
	ahead := logged.Without(self).Minus(applied)
	if ahead.Err() != nil || ahead.Count() != 1 {
		return "", ahead.Err()
	}
	if s.errno == loggedBefore {
		fresh := slices.DeleteFunc(strings.Split(position, ","), func(id string) bool { return slices.Contains(strings.Split(s.place, ","), id) })
		s.query, err = k.relayed(ctx, s, fresh)
	}
	own := slices.ContainsFunc(named.FindAllStringSubmatch(s.query, -1), func(m []string) bool { return k.owns(accountOf(m)) })
	if !own || !accountStatement.MatchString(s.query) {
		return "", err
	}
	return applied.Union(logged.Without(self)).String(), nil
}

// relayed returns the statement at which an applier stands, if it is outside a transaction and has one of these GTIDs.
func (k *Restorer) relayed(ctx context.Context, s stopped, gtids []string) (string, error) {
	offset, err := strconv.ParseUint(s.relayOffset, 10, 64)
	if err != nil {
		return "", fmt.Errorf("read Relay_Log_Pos: %w", err)
	}
	rows, err := k.admin.Conn.QueryContext(ctx, "SHOW RELAYLOG ? EVENTS IN ? FROM ? LIMIT ?", s.channel, s.relayFile, offset, relayEvents)
	if err != nil {
		return "", fmt.Errorf("read the failed statement from %s: %w", s.relayFile, err)
	}
	defer rows.Close()
	for found := false; rows.Next(); {
		kind, info, err := scanEvent(rows)
		switch {
		case err != nil:
			return "", err
		case kind == "Gtid":
			id, _, _ := strings.Cut(strings.TrimPrefix(string(info), "GTID "), " ")
			found = slices.Contains(gtids, id)
		case found && strings.HasPrefix(kind, "Query"):
			return string(info), nil
		}
	}
	return "", rows.Err()
}

// moveTo leaves both threads stopped and the relay log in place. The reconcile loop goes on from there as after a fence.
func (k *Restorer) moveTo(ctx context.Context, s stopped, position string) error {
	(*database.Server)(k.cfg.Database).Shared().Stops.ReleaseApplier() // without its error, the stop would seem a person's
	if _, err := k.admin.Conn.ExecContext(ctx, "STOP SLAVE ?", s.channel); err != nil {
		return err
	}
	if s.errno == loggedBefore { // at the new position, that error would stand for a gap
		if err := k.clearError(ctx, s); err != nil {
			return err
		}
	}
	if _, err := k.admin.Conn.ExecContext(ctx, "SET GLOBAL gtid_slave_pos = ?", position); err != nil {
		return err
	}
	k.cfg.Log.Info("a statement of the source was applied to all its accounts but this site's own", "position", position)
	return nil
}

// clearError names the applier's present place, because any other CHANGE MASTER deletes the relay log.
func (k *Restorer) clearError(ctx context.Context, s stopped) error {
	offset, err := strconv.ParseUint(s.relayOffset, 10, 64)
	if err == nil {
		_, err = k.admin.Conn.ExecContext(ctx, "CHANGE MASTER ? TO RELAY_LOG_FILE=?, RELAY_LOG_POS=?, MASTER_USE_GTID=slave_pos", s.channel, s.relayFile, offset)
	}
	return err
}
