package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

const (
	writersEvery = 250 * time.Millisecond
	// answerWithin bounds a server's answer to the watcher. A slower server is not known to be writable.
	answerWithin = time.Second
)

// watchWriters looks for two writable servers until ctx ends. A server whose fence waits still shows read_only=0, and commits
// nothing. So the proof is a write that both have confirmed.
func (l *life) watchWriters(ctx context.Context) error {
	pools := map[string]*sql.DB{}
	for _, host := range l.servers {
		connector, err := l.connector(app, host, "3306")
		if err != nil {
			return err
		}
		pools[host] = sql.OpenDB(connector)
		defer pools[host].Close()
	}
	for sleep(ctx, writersEvery) == nil {
		open := passing(ctx, l.servers, func(ctx context.Context, host string) error {
			var readOnly bool
			err := pools[host].QueryRowContext(ctx, "SELECT @@read_only").Scan(&readOnly)
			if readOnly {
				return errors.New("it is read-only")
			}
			return err
		})
		if len(open) < 2 {
			continue
		}
		wrote := passing(ctx, open, func(ctx context.Context, host string) error {
			_, err := pools[host].ExecContext(ctx, fmt.Sprintf("INSERT INTO writes (id) VALUES (%d)", -time.Now().UnixNano()))
			return err
		})
		if len(wrote) > 1 {
			l.found(oneWriter, "%v have each confirmed a write at the same time", wrote)
		}
	}
	return nil
}

// passing returns the hosts for which a check succeeds in time.
func passing(ctx context.Context, hosts []string, check func(context.Context, string) error) (passed []string) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	var mu sync.Mutex
	var checks sync.WaitGroup
	for _, host := range hosts {
		checks.Go(func() {
			if check(ctx, host) == nil {
				mu.Lock()
				defer mu.Unlock()
				passed = append(passed, host)
			}
		})
	}
	checks.Wait()
	slices.Sort(passed)
	return passed
}

// checkWriter requires that the primary of zeroctl status is writable, and no other server.
func (l *life) checkWriter(ctx context.Context) error {
	now, err := l.roles(ctx)
	if err != nil {
		return err
	}
	return each(l.servers, func(host string) error {
		readOnly, err := l.valueOn(ctx, host, "SELECT @@read_only + 0")
		if err == nil && (readOnly == "0") != (host == now.primary) {
			return fmt.Errorf("%s has read_only=%s, and zeroctl status names the primary %s", host, readOnly, now.primary)
		}
		return err
	})
}
