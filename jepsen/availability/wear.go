package main

import (
	"context"
	"fmt"
	"strings"
)

const (
	diskPercent = 70
	// A binary log is filled to filledPercent of max_binlog_size whenever one holds less than fullPercent.
	filledPercent, fullPercent = 90, 80
	// An UPDATE of the table "wide" logs each row twice, and costs InnoDB little.
	wideRows, wideBytes = 500, 2000
)

// diskMiB has room for the data, the logs and the old data that clones keep.
func (s *site) diskMiB() int { return 8<<10 + 8*s.binlogMiB }

// wear makes a whole side a used one again, because restarts and switches rotate the binary logs, and clones take space.
// The application rests meanwhile, because its commits would wait behind the filling and take every connection.
func (d *side) wear(ctx context.Context) error {
	d.app.resting.Store(true)
	defer d.app.resting.Store(false)
	if err := d.catchUp(ctx); err != nil {
		return err
	}
	if err := d.fillBinlogs(ctx); err != nil {
		return fmt.Errorf("fill the binary logs: %w", err)
	}
	limit := d.sqlScript(fmt.Sprint("SET GLOBAL max_connections = ", connections)) // a person's remedy may have raised it
	return each(d.servers, func(host string) error {
		return d.do(ctx, host, limit+fmt.Sprintf(`rm -f /var/ballast
			lacking=$(( $(stat -f -c '(%%a - %%b * %d / 100) * %%S' /var) ))
			[ $lacking -le 0 ] || fallocate -l $lacking /var/ballast`, 100-diskPercent))
	})
}

func (d *side) fillBinlogs(ctx context.Context) error {
	current, full, err := d.binlogs(ctx)
	if err != nil || full {
		return err
	}
	err = each(d.servers, func(host string) error {
		return d.do(ctx, host, d.sqlScript("PURGE BINARY LOGS TO '"+current[host]+"'; FLUSH LOCAL BINARY LOGS"))
	})
	if err != nil {
		return err
	}
	now, err := d.roles(ctx)
	if err != nil {
		return err
	}
	updates := d.binlogMiB << 20 / 100 * filledPercent / (2 * wideRows * wideBytes)
	if err := d.do(ctx, now.primary, d.sqlScript(strings.Repeat("UPDATE shop.wide SET n = n + 1;", updates))); err != nil {
		return err
	}
	if err := d.catchUp(ctx); err != nil {
		return err
	}
	current, full, err = d.binlogs(ctx)
	if err == nil && !full {
		err = fmt.Errorf("one of %v is still less than %d %% full", current, fullPercent)
	}
	return err
}

// binlogs returns each host's current binary log, and whether all are nearly full.
func (d *side) binlogs(ctx context.Context) (current map[string]string, full bool, err error) {
	current, full = map[string]string{}, true
	for _, host := range d.servers {
		row, err := d.lab.Run(ctx, host, d.flavor+" -Ne 'SHOW BINARY LOGS' | tail -1")
		if err != nil {
			return nil, false, err
		}
		var name string
		var size int
		if _, err := fmt.Sscan(row, &name, &size); err != nil {
			return nil, false, fmt.Errorf("read SHOW BINARY LOGS of %s: %w", host, err)
		}
		current[host] = name
		full = full && size >= d.binlogMiB<<20/100*fullPercent
	}
	return current, full, nil
}
