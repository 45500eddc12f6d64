package upstream

import (
	"context"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/markers"
)

// compare finds out whether the server can follow with its present data.
func (i *inspection) compare(ctx context.Context) error {
	purged, err := i.source.purged(ctx, i.flavor) // before the server's position, which may advance
	if err != nil {
		return err
	}
	ours, err := i.local.sample(ctx, i.flavor)
	if err != nil {
		return err
	}
	if i.Databases, err = i.ownDatabases(ctx); err != nil {
		return err
	}
	absent, err := i.absentDatabases(ctx)
	if err != nil {
		return err
	}
	extra, theirs, err := i.source.lacks(ctx, i.flavor, ours.has)
	if err != nil {
		return err
	}
	i.record(theirs)
	i.Extra = extra.String()
	position := ours.has.Position()
	foreign := slices.ContainsFunc(writers(position), func(id string) bool { return !i.member(id) })
	switch {
	case !extra.Empty() && common(ours.has, theirs.has).Empty():
		i.NeedsCopy = "this group shares no transaction with the source"
	case !extra.Empty():
		i.NeedsCopy = fmt.Sprintf("this group has transactions that the source lacks (%.300s)", extra)
	case !position.Covers(purged):
		i.NeedsCopy = fmt.Sprintf("the source has purged binary logs that this group needs (%.300s)", purged.Minus(position))
	case !i.scene.Role.Writes(): // its data has come from the other side, or has gone there
	case position.Empty():
		i.NeedsCopy = "this group has never had the source's data"
	case i.flavor == mysql.MariaDB && !foreign:
		i.NeedsCopy = "this group has written its last transactions itself, and equal GTIDs at the source do not prove equal data"
	case len(absent) > 0:
		i.NeedsCopy = fmt.Sprintf("this group lacks the source's database %q", absent[0])
	}
	i.Databases = i.Databases[:min(len(i.Databases), maxListed)]
	return nil
}

// purged returns what lies before the source's oldest binary log.
func (c *Conn) purged(ctx context.Context, flavor mysql.Flavor) (gtid.Set, error) {
	query := "SELECT @@global.gtid_purged AS purged"
	if flavor == mysql.MariaDB {
		oldest, err := c.one(ctx, "SHOW BINARY LOGS")
		if err != nil {
			return gtid.Set{}, err
		}
		query = fmt.Sprintf("SELECT IFNULL(BINLOG_GTID_POS(_utf8mb4 X'%x', 4), 'unreadable') AS purged", oldest["Log_name"])
	}
	r, err := c.one(ctx, query)
	if err != nil {
		return gtid.Set{}, err
	}
	purged, err := gtid.Parse(r["purged"])
	if err != nil {
		return purged, fmt.Errorf("read where the oldest binary log begins: %w", err)
	}
	return purged, nil
}

// databases lists the applications' databases in which the account sees a table.
func (c *Conn) databases(ctx context.Context) (names []string, _ error) {
	list, err := c.rows(ctx, "SELECT DISTINCT CAST(TABLE_SCHEMA AS BINARY) AS name FROM information_schema.TABLES WHERE TABLE_SCHEMA NOT IN "+
		"('mysql', 'sys', 'information_schema', 'performance_schema', '"+markers.Database+"') ORDER BY 1")
	for _, r := range list {
		names = append(names, r["name"])
	}
	return names, err
}

// ownDatabases needs another account than the agent's, which sees no tables.
func (i *inspection) ownDatabases(ctx context.Context) ([]string, error) {
	conn, end, err := mysql.AccountsOf(i.db).DialVerify(ctx, i.db.Address())
	if err != nil && mysql.Answered(err) {
		i.Refusals = append(i.Refusals, fmt.Sprintf("zero cannot list the tables of %s as %s (%s): create that account with `zeroagent init --strict-accounts`",
			i.db.Address(), mysql.VerifyUser, mysql.Plain(err)))
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer end()
	return (&Conn{Conn: conn}).databases(ctx)
}

// absentDatabases returns the source's databases that a group lacks before it first follows.
func (i *inspection) absentDatabases(ctx context.Context) ([]string, error) {
	if !i.scene.Role.Writes() {
		return nil, nil
	}
	theirs, err := i.source.databases(ctx)
	return slices.DeleteFunc(theirs, func(name string) bool { return slices.Contains(i.Databases, name) }), err
}
