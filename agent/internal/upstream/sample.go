package upstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/series"
)

// queryTimeout bounds one statement.
const queryTimeout = 5 * time.Second

// row is one row by column name, or a server's variables.
type row map[string]string

func (r row) on(name string) bool { return r[name] == "ON" || r[name] == "1" }

// number counts an absent value as 0.
func (r row) number(name string) float64 {
	n, _ := strconv.ParseFloat(r[name], 64)
	return n
}

func (c *Conn) rows(ctx context.Context, query string) ([]map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	return child.Query(ctx, c.Conn, query)
}

func (c *Conn) one(ctx context.Context, query string) (row, error) {
	list, err := c.rows(ctx, query)
	if err != nil {
		return nil, err
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("%s: no row", query)
	}
	return list[0], nil
}

// named reads the answer of SHOW VARIABLES or SHOW STATUS.
func (c *Conn) named(ctx context.Context, query string) (row, error) {
	list, err := c.rows(ctx, query)
	values := row{}
	for _, r := range list {
		values[r["Variable_name"]] = r["Value"]
	}
	return values, err
}

// variables works on any version of either flavor.
func (c *Conn) variables(ctx context.Context) (row, error) {
	return c.named(ctx, `SHOW GLOBAL VARIABLES WHERE Variable_name IN ('version', 'aria_block_size', 'server_id', 'server_uuid', 'log_bin',
'gtid_mode', 'gtid_strict_mode', 'log_slave_updates', 'log_replica_updates', 'lower_case_table_names', 'binlog_format', 'wsrep_on',
'wsrep_gtid_mode', 'group_replication_group_name', 'super_read_only', 'binlog_expire_logs_seconds', 'binlog_expire_logs_auto_purge',
'expire_logs_days', 'read_only')`)
}

// flavorOf does not trust the version, which a server's settings can change.
func flavorOf(variables row) mysql.Flavor {
	if variables["aria_block_size"] != "" {
		return mysql.MariaDB
	}
	return mysql.MySQL
}

// keepsLogsS returns api.SourceSighting.KeepsLogsS.
func keepsLogsS(variables row) int64 {
	if variables["binlog_expire_logs_auto_purge"] == "OFF" {
		return 0
	}
	return int64(cmp.Or(variables.number("binlog_expire_logs_seconds"), variables.number("expire_logs_days")*86400))
}

// errNumber returns the number of a server's error, or 0.
func errNumber(err error) uint16 {
	if answer, ok := errors.AsType[*driver.MySQLError](err); ok {
		return answer.Number
	}
	return 0
}

// denied reports whether the account lacks a privilege.
func denied(err error) bool {
	n := errNumber(err)
	return n == 1044 || n == 1142 || n == 1143 || n == 1227
}

// sample is a server's transactions at one instant.
type sample struct {
	asked    time.Time // before that instant
	origin   string    // names the server in its GTIDs
	readOnly bool
	logged   gtid.Set // MariaDB's gtid_binlog_state, or gtid_executed
	has      gtid.Set // logged, and what came with a copy of the data
}

func (c *Conn) sample(ctx context.Context, flavor mysql.Flavor) (sample, error) {
	query := "SELECT @@global.read_only AS ro, @@global.server_id AS origin, @@global.gtid_binlog_state AS logged, @@global.gtid_slave_pos AS applied"
	if flavor == mysql.MySQL {
		query = "SELECT @@global.read_only AS ro, @@global.server_uuid AS origin, @@global.gtid_executed AS logged"
	}
	asked := time.Now()
	r, err := c.one(ctx, query)
	if err != nil {
		return sample{}, err
	}
	logged, badLogged := gtid.ParseState(r["logged"])
	applied, badApplied := gtid.ParseState(r["applied"])
	s := sample{asked: asked, origin: r["origin"], readOnly: series.ReadOnly(r["ro"]), logged: logged, has: logged.Union(applied)}
	return s, errors.Join(badLogged, badApplied)
}

// owner is the thread's id after each GTID of gtid_owned.
var owner = regexp.MustCompile(`#\d+`)

// committing returns MySQL's commits that may have reached a replica, and are not in gtid_executed yet.
func (c *Conn) committing(ctx context.Context, flavor mysql.Flavor) (gtid.Set, error) {
	if flavor != mysql.MySQL {
		return gtid.Set{}, nil
	}
	r, err := c.one(ctx, "SELECT @@global.gtid_owned AS owned")
	if err != nil {
		return gtid.Set{}, err
	}
	return gtid.Parse(owner.ReplaceAllString(r["owned"], ""))
}

// lacks returns the transactions of ours that the source does not have. Read ours first.
func (c *Conn) lacks(ctx context.Context, flavor mysql.Flavor, ours gtid.Set) (gtid.Set, sample, error) {
	committing, err := c.committing(ctx, flavor) // first, because a commit moves from here to the sample
	if err != nil {
		return gtid.Set{}, sample{}, err
	}
	s, err := c.sample(ctx, flavor)
	if err != nil {
		return gtid.Set{}, sample{}, err
	}
	lacking := beyond(ours, s.has.Union(committing))
	return lacking, s, lacking.Err()
}

// common returns what two histories share. On MariaDB that is a position: each domain up to the last transaction that both
// have from one writer. A copy may have forgotten the earlier writers, and equal numbers of two writers prove nothing.
func common(ours, theirs gtid.Set) gtid.Set { return ours.Intersect(theirs).Position() }

// beyond returns the part of ours that is not common. On MariaDB it names each writer's last transaction.
func beyond(ours, theirs gtid.Set) gtid.Set {
	shared := common(ours, theirs)
	if !ours.IsMariaDB() || shared.Err() != nil {
		return ours.Minus(shared)
	}
	return ours.Drop(func(last gtid.ID) bool { return last.Seq <= shared.Last(last.Domain).Seq })
}
