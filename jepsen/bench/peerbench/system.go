package main

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// system is three servers behind one proxy. Its functions take the index of a server.
type system struct {
	name     string
	fleet    *fleet.Fleet
	servers  []*fleet.Maria
	proxy    string // host:port
	password string // of stage.AppUser
	relayed  bool   // the proxy passes TLS through, so the clients encrypt; zeroproxy encrypts for them

	ready      func(ctx context.Context) error // waits until it would survive the loss of its primary
	move       func(ctx context.Context, from int) error
	beforeStop func(ctx context.Context, server int) error // what the server's unit does; may be nil
	rejoin     func(ctx context.Context, server int) error // starts a server that was lost
	background func(ctx context.Context) error             // runs until ctx ends; may be nil

	lastWrite int64 // of the previous event's load
}

// serverArgs give both systems of a flavour the same memory and durability.
func serverArgs(flavor string) []string {
	redo := "--innodb-log-file-size=128M"
	if flavor == testkit.FlavorMySQL {
		redo = "--innodb-redo-log-capacity=128M"
	}
	return []string{redo, "--innodb-buffer-pool-size=256M", "--sync-binlog=1", "--innodb-flush-log-at-trx-commit=1"}
}

func await(ctx context.Context, what string, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	if err := testkit.Poll(ctx, 100*time.Millisecond, check); err != nil {
		return fmt.Errorf("wait until %s: %w", what, err)
	}
	return nil
}

// holds fails unless a query returns 1.
func holds(ctx context.Context, server *fleet.Maria, query string) error {
	value, err := server.Value(ctx, query)
	if err == nil && value != "1" {
		err = fmt.Errorf("%s on %s gives %s", query, server.Name(), value)
	}
	return err
}

func (s *system) open() (*sql.DB, error) {
	encryption := "false"
	if s.relayed {
		encryption = "skip-verify" // the certificate was made for this run
	}
	return sql.Open("mysql", fmt.Sprintf("%s:%s@tcp(%s)/%s?timeout=5s&tls=%s", stage.AppUser, s.password, s.proxy, stage.Database, encryption))
}

// primary waits until a new connection reaches another server than the one at index not, and returns its index.
func (s *system) primary(ctx context.Context, not int) (index int, err error) {
	db, err := s.open()
	if err != nil {
		return 0, err
	}
	defer db.Close()
	db.SetMaxIdleConns(0)
	err = await(ctx, "the proxy reaches a primary", func(ctx context.Context) error {
		var port int
		if err := db.QueryRowContext(ctx, "SELECT @@port").Scan(&port); err != nil {
			return err
		}
		if index = slices.IndexFunc(s.servers, func(m *fleet.Maria) bool { return m.Port() == port }); index == not {
			return fmt.Errorf("it still reaches port %d", port)
		}
		return nil
	})
	return index, err
}

const marksTable = stage.Database + ".marks"

// caughtUp waits until all servers have applied everything.
func (s *system) caughtUp(ctx context.Context) error {
	primary, err := s.primary(ctx, -1)
	if err != nil {
		return err
	}
	mark := time.Now().UnixNano()
	if err := s.servers[primary].Exec(ctx, fmt.Sprintf("INSERT INTO %s VALUES (%d)", marksTable, mark)); err != nil {
		return err
	}
	return s.awaitAll(ctx, fmt.Sprintf("SELECT COUNT(*) FROM %s WHERE id = %d", marksTable, mark))
}

// awaitAll waits until a query returns 1 on every server.
func (s *system) awaitAll(ctx context.Context, query string) error {
	for _, server := range s.servers {
		if err := await(ctx, server.Name()+" has caught up", func(ctx context.Context) error { return holds(ctx, server, query) }); err != nil {
			return err
		}
	}
	return nil
}
