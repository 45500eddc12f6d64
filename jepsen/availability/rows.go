package main

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// catchUp writes a row with a negative id, and waits until every server has it. Replicas commit in order, so they then have all earlier writes.
func (d *side) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	var id int64
	err := testkit.Poll(ctx, lookEvery, func(context.Context) error {
		id = -time.Now().UnixMicro()
		return d.app.exec(ctx, requestTimeout, 0, fmt.Sprintf("INSERT INTO writes (id) VALUES (%d)", id))
	})
	if err != nil {
		return fmt.Errorf("write a row for the replicas to reach: %w", err)
	}
	return each(d.servers, func(host string) error {
		return testkit.Poll(ctx, 100*time.Millisecond, func(ctx context.Context) error {
			has, err := d.idsOn(ctx, host, fmt.Sprint("id = ", id))
			if err == nil && !has[id] {
				err = fmt.Errorf("%s has not caught up", host)
			}
			return err
		})
	})
}

// countLost looks on every server for every row that was acknowledged since the installation, and for rows that must not be there.
func (d *side) countLost(ctx context.Context, c *cost) error {
	acknowledged, refused := d.app.answers()
	if err := d.catchUp(ctx); err != nil {
		return err
	}
	lost := map[int64]bool{}
	for _, host := range d.servers {
		has, err := d.idsOn(ctx, host, "id > 0")
		if err != nil {
			return fmt.Errorf("read the rows of %s: %w", host, err)
		}
		ids := missing(acknowledged, has)
		if len(ids) > 0 {
			c.note("%s lacks %d acknowledged rows, first %v", host, len(ids), ids[:min(len(ids), 10)])
		}
		for _, id := range ids {
			lost[id] = true
		}
		c.Lost = len(lost)
		doubled, err := d.idsOn(ctx, host, "times > 1")
		if err != nil {
			return fmt.Errorf("read the rows of %s: %w", host, err)
		}
		applied := slices.DeleteFunc(slices.Clone(refused), func(id int64) bool { return !has[id] })
		if surplus := len(doubled) + len(applied); surplus > 0 {
			c.note("%s has the doubled rows %v, and the refused rows %v", host, slices.Sorted(maps.Keys(doubled)), applied)
			c.Surplus = max(c.Surplus, surplus)
		}
	}
	d.app.forget(lost)
	return nil
}

// session runs a function with a connection of its own.
func (s *site) session(ctx context.Context, who login, host, port string, use func(context.Context, *sql.DB) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	connector, err := s.connector(who, host, port)
	if err != nil {
		return err
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	return use(ctx, db)
}

// execOn runs a statement on a server, without a proxy.
func (d *side) execOn(ctx context.Context, host, statement string) error {
	return d.session(ctx, app, host, "3306", func(ctx context.Context, db *sql.DB) error {
		_, err := db.ExecContext(ctx, statement)
		return err
	})
}

// valueOn reads one value from a server, without a proxy.
func (d *side) valueOn(ctx context.Context, host, query string) (value string, _ error) {
	err := d.session(ctx, app, host, "3306", func(ctx context.Context, db *sql.DB) error { return db.QueryRowContext(ctx, query).Scan(&value) })
	return value, err
}

// idsOn reads from a server, without a proxy.
func (d *side) idsOn(ctx context.Context, host, condition string) (map[int64]bool, error) {
	has := map[int64]bool{}
	return has, d.session(ctx, app, host, "3306", func(ctx context.Context, db *sql.DB) error {
		rows, err := db.QueryContext(ctx, "SELECT id FROM writes WHERE "+condition)
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			var id int64
			if err := rows.Scan(&id); err != nil {
				return err
			}
			has[id] = true
		}
		return rows.Err()
	})
}
