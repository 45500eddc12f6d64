package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// The commands of this file are habits of DBAs that cost one plain server no row. They must cost a fleet none either.

const (
	// noticedAfter is the time within which zero must know of a load with the binary log off, and have compared its table.
	noticedAfter = time.Minute + knownAfter
	// memoryTable stays until the end of the life.
	memoryTable = "online"
	// firstRootRow is above the ids of the application's rows.
	firstRootRow = 1 << 40
)

// sees reads the number of rows of a table through a proxy, and records that a client has seen them.
func (j *job) sees(table string, rows int) func(context.Context) error {
	return j.try(func(ctx context.Context) error {
		var has int
		err := j.session(ctx, app, j.desk, j.port, func(ctx context.Context, db *sql.DB) error {
			return db.QueryRowContext(ctx, "SELECT COUNT(*) FROM "+table+" FOR UPDATE").Scan(&has) // the primary answers a locking read
		})
		if err != nil || has != rows {
			return errors.Join(fmt.Errorf("the application sees %d rows of %s, want %d", has, table, rows), err)
		}
		j.chosen.seen[table] = rows
		return nil
	})
}

// checkSeen looks on every server for the rows that clients have seen. The servers must have caught up.
func (l *life) checkSeen(ctx context.Context) {
	for _, rows := range slices.Sorted(maps.Keys(l.chosen.seen)) {
		want := fmt.Sprint(l.chosen.seen[rows])
		for _, host := range l.servers {
			if has, err := l.valueOn(ctx, host, "SELECT COUNT(*) FROM "+rows); err != nil || has != want {
				l.found(rowsKept, "A CLIENT HAS SEEN %s ROWS OF %s, and %s answers %q, %v", want, rows, host, has, err)
				delete(l.chosen.seen, rows) // later steps are not to blame
			}
		}
	}
}

// onPrimary runs statements as root on the present primary.
func (j *job) onPrimary(statements string) func(context.Context) error {
	return j.withRoles(func(ctx context.Context, now roles) error { return j.do(ctx, now.primary, j.sqlScript(statements)) })
}

// loadUnlogged fills a table with the binary log off, as myloader does, and restarts the primary's server. In every second step
// that restart comes before zero can have noticed the load. The operator then rebuilds the replicas, and takes a backup that has the table.
func (j *job) loadUnlogged(ctx context.Context) error {
	table := fmt.Sprint("customers", j.number)
	restart, alarm := j.on(j.at.primary, "systemctl restart mariadb"), j.awaitCritical
	if j.number%2 == 0 {
		restart, alarm = alarm, restart
	}
	parts := []func(context.Context) error{
		j.onPrimary(fmt.Sprintf("SET sql_log_bin = 0; CREATE TABLE shop.%[1]s (id INT PRIMARY KEY); INSERT INTO shop.%[1]s VALUES (1), (2), (3)", table)),
		j.sees(table, 3), restart, alarm, j.sees(table, 3),
	}
	for _, replica := range j.at.replicas {
		parts = append(parts, j.atDesk("zeroctl clone start %[1]s --force; zeroctl repair old-data %[1]s", replica))
	}
	return inOrder(ctx, append(parts, j.untilHealthy, j.backUp)...)
}

// awaitCritical waits until zeroctl status has a critical finding while writes pass, and a message has gone out.
func (j *job) awaitCritical(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, noticedAfter+toldAfter)
	defer cancel()
	return testkit.Poll(ctx, statusEvery, func(context.Context) error {
		var now status
		if err := j.ask(ctx, "status", &now); err != nil {
			return err
		}
		critical := slices.ContainsFunc(now.Findings, func(f api.Finding) bool { return f.Severity == api.SeverityCritical && !f.StopsWrites })
		switch {
		case !critical || !j.app.content():
			return fmt.Errorf("want writes, and a critical finding about the replicas: %q", reasons(now, nil))
		case len(j.inbox.since(j.began)) == 0:
			return errors.New("no message has told that the replicas lack a table")
		}
		return nil
	})
}

// writeOnReplica inserts a row as root, like a cron job on the former primary's host. That gets error 1290. If it gets OK, as after
// a fault has promoted the server, the row must stay.
func (j *job) writeOnReplica(ctx context.Context) error {
	id := firstRootRow + j.number
	script := fmt.Sprintf("mariadb shop -e 'INSERT IGNORE INTO writes (id) VALUES (%d)' 2>answer || grep 'ERROR 1290' answer || { cat answer; exit 1; }", id)
	return j.try(func(ctx context.Context) error {
		answer, err := j.lab.Run(ctx, j.at.replicas[j.number%len(j.at.replicas)], j.spell(script))
		if err == nil && !strings.Contains(answer, "ERROR 1290") {
			j.chosen.seen[fmt.Sprint("writes WHERE id = ", id)] = 1
		}
		return err
	})(ctx)
}

// useMemoryTable fills such a table, and restarts the replicas in turn, as on a patch night. That empties their copies.
func (j *job) useMemoryTable(ctx context.Context) error {
	err := j.asApp("CREATE TABLE IF NOT EXISTS "+memoryTable+" (id INT PRIMARY KEY, n INT) ENGINE=MEMORY", "REPLACE INTO "+memoryTable+" VALUES (-1, 0), (-2, 0)")(ctx)
	if err != nil {
		return err
	}
	j.chosen.hasMemoryTable = true
	for _, replica := range j.at.replicas {
		if err := inOrder(ctx, j.on(replica, "systemctl restart mariadb"), j.untilHealthy); err != nil {
			return err
		}
	}
	return nil
}

// checkMemoryTable changes every row of that table, which must stop no applier. Each port must then show the primary's rows.
// A failover or a restart of the primary may have emptied the table before.
func (l *life) checkMemoryTable(ctx context.Context, number int) error {
	if !l.chosen.hasMemoryTable {
		return nil
	}
	err := l.app.exec(ctx, requestTimeout, number, fmt.Sprintf("REPLACE INTO %s VALUES (%d, 0)", memoryTable, number), "UPDATE "+memoryTable+" SET n = n + 1")
	if err != nil {
		return fmt.Errorf("change the MEMORY table: %w", err)
	}
	bounded, cancel := context.WithTimeout(ctx, l.patience)
	defer cancel()
	if err := l.catchUp(bounded); err != nil {
		return fmt.Errorf("after a change of the MEMORY table: %w", err)
	}
	now, err := l.roles(ctx)
	if err != nil {
		return err
	}
	const query = "SELECT COALESCE(GROUP_CONCAT(id, ':', n ORDER BY id), '') FROM " + memoryTable
	want, err := l.valueOn(ctx, now.primary, query)
	if err != nil {
		return err
	}
	return each(slices.Concat(l.app.pools, l.app.readers), func(db *sql.DB) error {
		var has string
		if err := db.QueryRowContext(bounded, query).Scan(&has); err != nil || has != want {
			return errors.Join(fmt.Errorf("a proxy shows the rows %q of the MEMORY table, and the primary has %q", has, want), err)
		}
		return nil
	})
}

// stopScheduler stops an event that deletes the wrong rows, puts them back, and switches over. The event must stay stopped.
func (j *job) stopScheduler(ctx context.Context) error {
	const period = time.Second
	table := fmt.Sprint("carts", j.number)
	fill := j.asApp("INSERT IGNORE INTO " + table + " VALUES (1), (2), (3)")
	periods := func(n time.Duration) func(context.Context) error {
		return func(ctx context.Context) error { return sleep(ctx, n*period) }
	}
	err := inOrder(ctx,
		j.asApp("CREATE TABLE IF NOT EXISTS "+table+" (id INT PRIMARY KEY)", "CREATE EVENT IF NOT EXISTS tidy ON SCHEDULE EVERY 1 SECOND DO DELETE FROM "+table),
		fill, periods(3), j.sees(table, 0),
		j.onPrimary("SET GLOBAL event_scheduler = OFF"), periods(2), // a run that has begun goes on
		fill, j.sees(table, 3),
		j.switchOver, periods(8))
	return errors.Join(err, inOrder(ctx, j.asApp("DROP EVENT IF EXISTS tidy"), j.onPrimary("SET GLOBAL event_scheduler = ON")))
}
