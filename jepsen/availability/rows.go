package main

import (
	"context"
	"database/sql"
	"fmt"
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
		return d.app.exec(ctx, requestTimeout, 0, fmt.Sprintf("INSERT INTO writes VALUES (%d)", id))
	})
	if err != nil {
		return fmt.Errorf("write a row for the replicas to reach: %w", err)
	}
	return each(d.hosts, func(host string) error {
		return testkit.Poll(ctx, 100*time.Millisecond, func(ctx context.Context) error {
			has, err := d.idsOn(ctx, host, fmt.Sprint("id = ", id))
			if err == nil && !has[id] {
				err = fmt.Errorf("%s has not caught up", host)
			}
			return err
		})
	})
}

// countLost looks on every server for every row that was acknowledged since the installation.
func (d *side) countLost(ctx context.Context, c *cost) error {
	acknowledged := d.app.acknowledged()
	if err := d.catchUp(ctx); err != nil {
		return err
	}
	lost := map[int64]bool{}
	for _, host := range d.hosts {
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
	}
	d.app.forget(lost)
	return nil
}

// execOn runs a statement on a server, without a proxy, in a session of its own.
func (d *side) execOn(ctx context.Context, host, statement string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	connector, err := d.connector(host, "3306")
	if err != nil {
		return err
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	_, err = db.ExecContext(ctx, statement)
	return err
}

// idsOn reads from a server, without a proxy.
func (d *side) idsOn(ctx context.Context, host, condition string) (map[int64]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	connector, err := d.connector(host, "3306")
	if err != nil {
		return nil, err
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	rows, err := db.QueryContext(ctx, "SELECT id FROM writes WHERE "+condition)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	has := map[int64]bool{}
	for rows.Next() {
		var id int64
		if err := rows.Scan(&id); err != nil {
			return nil, err
		}
		has[id] = true
	}
	return has, rows.Err()
}
