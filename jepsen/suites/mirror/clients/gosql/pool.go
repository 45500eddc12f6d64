package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
)

const workers = 4

// pool writes until the file "stop" exists. Two workers use any connection, and two keep their own.
func pool(ctx context.Context) error {
	db := open(nil)
	defer db.Close()
	hidden, err := db.Conn(ctx) // its temporary table hides a permanent one
	if err != nil {
		return err
	}
	defer hidden.Close()
	for _, text := range []string{"CALL fills()", "INSERT INTO basket VALUES (1)"} {
		if _, err := hidden.ExecContext(ctx, text); err != nil {
			return err
		}
	}
	var acked atomic.Int64
	errs := make([]error, workers)
	var all sync.WaitGroup
	for worker := range workers {
		all.Go(func() {
			if worker%2 == 0 {
				errs[worker] = anywhere(ctx, db, worker, &acked)
			} else {
				errs[worker] = session(ctx, db, worker, &acked)
			}
		})
	}
	all.Wait()
	failed := []refused{}
	for _, err := range errs {
		if err != nil {
			failed = append(failed, failure(err))
		}
	}
	if _, err := hidden.ExecContext(ctx, "INSERT INTO basket VALUES (2)"); err != nil {
		say("basket", failure(err))
	} else {
		say("basket", "written")
	}
	say("acked", acked.Load())
	say("errors", failed)
	return nil
}

func stopped() bool {
	_, err := os.Stat(filepath.Join(os.Getenv("MIRROR_DIR"), "stop"))
	return !errors.Is(err, fs.ErrNotExist)
}

func anywhere(ctx context.Context, db *sql.DB, worker int, acked *atomic.Int64) error {
	for n := 0; !stopped(); n++ {
		if _, err := db.ExecContext(ctx, "INSERT INTO journal VALUES (?, ?)", worker, n); err != nil {
			return err
		}
		acked.Add(1)
	}
	return nil
}

// session writes transactions on a connection with session state.
func session(ctx context.Context, db *sql.DB, worker int, acked *atomic.Int64) error {
	c, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := c.ExecContext(ctx, "SET @mark = 'kept', time_zone = '+03:00'"); err != nil {
		return err
	}
	for n := 0; !stopped(); n++ {
		tx, err := c.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		var seen string
		if _, err = tx.ExecContext(ctx, "INSERT INTO journal VALUES (?, ?)", worker, n); err == nil {
			err = tx.QueryRowContext(ctx, "SELECT CONCAT_WS(' ', @mark, @@time_zone, COUNT(*)) FROM journal WHERE worker = ? AND n = ?", worker, n).Scan(&seen)
		}
		if err == nil && seen != "kept +03:00 1" {
			err = fmt.Errorf("the session has %s", seen)
		}
		if err != nil {
			return errors.Join(err, tx.Rollback())
		}
		if err := tx.Commit(); err != nil {
			return err
		}
		acked.Add(1)
	}
	return nil
}
