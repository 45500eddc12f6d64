package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// A replica repeats each logged change after the primary. So if it has caught up, and a table's times are older there than on the
// primary, the table was probably changed with sql_log_bin=0. That only chooses the tables: the comparison confirms.

const (
	// lookChunks is how much of one table a look reads, so that a large table does not delay the others.
	lookChunks = 10
	// clockSlack covers the rounding of two servers' times to whole seconds.
	clockSlack = 2 * time.Second
)

// lag is how long the slice waits for the replicas before it begins.
func (c *slice) lag() time.Duration {
	if c.unlogged == nil {
		return lagLimit
	}
	return time.Duration(c.unlogged.LagMS) * time.Millisecond
}

// countWrites reads each server's counters. MySQL's Handler_write would also count the rows of a query's internal tables.
func (c *slice) countWrites(ctx context.Context) error {
	counts, err := onAll(c.servers, func(s *server) (count api.WriteCount, _ error) {
		rows, err := s.rows(ctx, "SHOW GLOBAL STATUS WHERE variable_name IN ('Com_create_table','Com_alter_table','Com_rename_table','Com_drop_table',"+
			"'Com_truncate','Com_drop_db','Com_import',"+s.pick("'Handler_write','Handler_update')", "'Innodb_rows_inserted','Innodb_rows_updated')"))
		for _, row := range rows {
			n, err := strconv.ParseUint(row[1], 10, 64)
			if err != nil {
				return count, fmt.Errorf("%s: read %s: %w", s.address, row[0], err)
			}
			if strings.HasPrefix(row[0], "Com_") {
				count.DDL += n
			} else {
				count.Rows += n
			}
		}
		return count, err
	})
	if err != nil {
		return err
	}
	c.answer.Writes = map[string]api.WriteCount{}
	for i, s := range c.servers {
		c.answer.Writes[s.address] = counts[i]
	}
	return nil
}

// tableTimes says when a server last changed a table, by the agent's clock. The zero time means never, or unknown.
type tableTimes struct {
	created, written time.Time
	hasRows          bool // by the engine's estimate
}

// catalogTimes are the times of one database's tables on one server.
type catalogTimes struct {
	started time.Time // of the process; InnoDB forgets the writes before it
	tables  map[string]tableTimes
}

// times leaves out MEMORY tables, and the times of writes outside InnoDB, which are those of lazily written files.
func (s *server) times(ctx context.Context, schema string) (catalogTimes, error) {
	process, err := s.ddlCounts(ctx)
	if err == nil && s.mysql {
		err = s.exec(ctx, "SET information_schema_stats_expiry=0")
	}
	if err != nil {
		return catalogTimes{}, err
	}
	now := time.Now()
	rows, err := s.dictionary(ctx, s.selectVia("tbl")+"table_name, TIMESTAMPDIFF(SECOND, create_time, NOW()), "+
		"IF(engine='InnoDB' AND table_type<>'SEQUENCE', TIMESTAMPDIFF(SECOND, update_time, NOW()), NULL), table_rows>0"+
		usersTables+" AND table_type<>'TEMPORARY' AND NOT engine<=>'MEMORY' AND table_schema="+quote(schema))
	at := func(age string) time.Time {
		seconds, err := strconv.ParseInt(age, 10, 64)
		if err != nil { // NULL
			return time.Time{}
		}
		return now.Add(-time.Duration(seconds) * time.Second)
	}
	all := catalogTimes{started: process.started, tables: map[string]tableTimes{}}
	for _, r := range rows {
		all.tables[r[0]] = tableTimes{at(r[1]), at(r[2]), r[3] == "1"}
	}
	return all, err
}

// aheadOf reports whether the primary has changed a table since a time, and the replica has not repeated that.
func (t tableTimes) aheadOf(replica tableTimes, replicaStarted, since time.Time) bool {
	created, written := t.created.After(since), t.written.After(since)
	switch {
	case (created || written) && t.hasRows && !replica.hasRows:
		return true
	case created && t.created.After(replica.created.Add(clockSlack)):
		return true
	}
	return written && t.written.After(replicaStarted.Add(clockSlack)) && t.written.After(replica.written.Add(clockSlack))
}

// changedTables lists a database's tables for a look, and marks those that it must compare.
func (c *slice) changedTables(ctx context.Context, schema string) ([]entry, error) {
	c.names.enter(schema)
	if entries, known := c.names.lists[listChanged]; known {
		return entries, nil
	}
	var primary catalogTimes
	var all []catalogTimes
	err := persist(ctx, func() (err error) {
		if primary, err = c.servers[0].times(ctx, schema); err != nil {
			return err
		}
		all, err = abreast(ctx, c.servers, lagLimit, func(s *server) (catalogTimes, error) {
			if s == c.servers[0] {
				return primary, nil
			}
			return s.times(ctx, schema)
		})
		return err
	})
	if err != nil && !endsSlice(err) { // the names alone need no lock, and cost far less
		names, unlisted := c.names.list(ctx, c.servers, listTablesAndViews, schema)
		if unlisted != nil {
			return nil, errors.Join(err, unlisted)
		}
		c.names.lists[listChanged] = names
		return names, nil
	} else if err != nil {
		return nil, err
	}
	since := time.Now().Add(-time.Duration(c.unlogged.WithinMS)*time.Millisecond - clockSlack)
	var entries []entry
	for name, own := range primary.tables {
		e := entry{object: object{schema, name, kindTable}}
		for _, replica := range all[1:] {
			theirs, exists := replica.tables[name]
			e.partial, e.ahead = e.partial || !exists, e.ahead || own.aheadOf(theirs, replica.started, since)
		}
		entries = append(entries, e)
	}
	for _, replica := range all[1:] {
		for name := range replica.tables {
			if _, exists := primary.tables[name]; !exists {
				entries = append(entries, entry{object: object{schema, name, kindTable}, partial: true})
			}
		}
	}
	slices.SortFunc(entries, func(a, b entry) int { return a.compare(b.object) })
	c.names.lists[listChanged] = slices.Compact(entries)
	return c.names.lists[listChanged], nil
}
