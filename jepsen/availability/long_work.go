package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// workMargin is how much longer than the trouble a dump or an ALTER runs, so that it also meets the fleet's recovery.
const workMargin = 8 * time.Second

// beginDump runs the flavour's dump program. It reads its first table slowly, and a second one after the trouble.
func (k *strike) beginDump(ctx context.Context) (ending, error) {
	program := "mariadb-dump"
	args := []string{"--no-defaults", "--host=" + k.lab.Addr(k.at.primary), "--port=" + k.port, "--user=app", "--single-transaction", "--no-tablespaces",
		fmt.Sprintf("--where=id NOT BETWEEN 1 AND %.0f OR SLEEP(1) = 0", (k.trouble.length + workMargin).Seconds())}
	if k.flavor == testkit.FlavorMySQL {
		program = filepath.Join(testkit.MySQLDir(), "bin", "mysqldump")
		args = append(args, "--set-gtid-purged=OFF")
	}
	return k.beginWork(ctx, "User sleep", func(ctx context.Context) error {
		var complaint bytes.Buffer
		dump := exec.CommandContext(ctx, program, append(args, "shop", "wide", "t1")...)
		dump.Env, dump.Stderr = append(dump.Environ(), "MYSQL_PWD="+password), &complaint
		if err := dump.Run(); err != nil {
			return fmt.Errorf("%w: %s", err, bytes.TrimSpace(complaint.Bytes()))
		}
		return nil
	})
}

// beginAlter copies a table with a costly column. No ALTER can sleep, so a sample decides how many rows this machine needs.
func (k *strike) beginAlter(ctx context.Context) (ending, error) {
	const costly, sample = "SHA2(REPEAT(pad, 5000), 512)", 100
	began := time.Now()
	if err := k.execOn(ctx, k.at.primary, fmt.Sprintf("SELECT MAX(%s) FROM bulk WHERE id < %d", costly, sample)); err != nil {
		return nil, err
	}
	rows := int(sample * (k.trouble.length + workMargin) / time.Since(began))
	fill := fmt.Sprint("USE shop; DROP TABLE IF EXISTS altered; CREATE TABLE altered LIKE bulk; INSERT INTO altered SELECT * FROM bulk WHERE id < ", rows)
	if err := k.do(ctx, k.at.primary, k.sqlScript(fill)); err != nil {
		return nil, err
	}
	return k.beginWork(ctx, "copy to tmp table", func(ctx context.Context) error {
		return k.app.exec(ctx, statementTimeout, 0, "ALTER TABLE altered ADD digest CHAR(128) AS ("+costly+") STORED, ALGORITHM=COPY")
	})
}

// beginWork starts long work of the application, and waits until a session of the primary is in that state.
// The ending waits for the work, and counts it if it was aborted.
func (k *strike) beginWork(ctx context.Context, state string, work func(context.Context) error) (ending, error) {
	ctx, stop := context.WithTimeout(ctx, statementTimeout)
	done := make(chan error, 1)
	go func() {
		defer stop()
		done <- work(ctx)
	}()
	err := testkit.Poll(ctx, 100*time.Millisecond, func(context.Context) error {
		states, err := k.lab.Run(ctx, k.at.primary, k.sqlScript("SELECT STATE FROM information_schema.PROCESSLIST WHERE USER = 'app'"))
		if err == nil && !strings.Contains(states, state) {
			return fmt.Errorf("no session of %s is in the state %q", k.at.primary, state)
		}
		return err
	})
	if err != nil {
		return nil, errors.Join(err, <-done)
	}
	return func(context.Context) error {
		if err := <-done; err != nil {
			k.cost.Aborted++
			k.cost.note("the %s was aborted: %v", k.trouble.during.name, err)
			return nil
		}
		k.cost.note("the %s was complete %.1f s after the trouble began", k.trouble.during.name, time.Since(k.began).Seconds())
		return nil
	}, nil
}
