package main

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"
)

const (
	connections    = 151 // max_connections, at the servers' default
	workers        = 200
	requestEvery   = 20 * time.Millisecond
	requestTimeout = 30 * time.Second
	dialTimeout    = time.Second
)

var errNoWorker = errors.New("no free worker")

// application gives a steady stream of requests to its workers. Each inserts a row, and is not repeated.
// It needs few connections until commits wait, and then one for each worker.
type application struct {
	connectors []driver.Connector // one for each address
	pools      []*sql.DB
	stop       context.CancelFunc
	running    sync.WaitGroup
	resting    atomic.Bool // no requests arrive

	mu       sync.Mutex
	acks     []time.Time
	rows     []int64 // acknowledged, and not yet reported as lost
	failures []failure
	open     map[int64]time.Time // when each request in flight began
}

type failure struct {
	at    time.Time
	cause string
}

func (s *site) connector(host, port string) (driver.Connector, error) {
	cfg := mysql.NewConfig()
	cfg.User, cfg.Passwd, cfg.DBName = "app", password, "shop"
	cfg.Net, cfg.Addr, cfg.Timeout = "tcp", net.JoinHostPort(s.lab.Addr(host), port), dialTimeout
	cfg.Logger = &mysql.NopLogger{} // connections break on purpose
	return mysql.NewConnector(cfg)
}

func (d *side) startApplication(ctx context.Context) (*application, error) {
	a := &application{open: map[int64]time.Time{}}
	for _, host := range d.hosts {
		connector, err := d.connector(host, d.port)
		if err != nil {
			return nil, err
		}
		a.connectors = append(a.connectors, connector)
	}
	for _, connector := range a.connectors {
		a.pools = append(a.pools, sql.OpenDB(connector))
	}
	ctx, a.stop = context.WithCancel(ctx)
	a.running.Go(func() { a.serve(ctx) })
	return a, nil
}

func (a *application) close() error {
	a.stop()
	a.running.Wait()
	return each(a.pools, (*sql.DB).Close)
}

func (a *application) serve(ctx context.Context) {
	ticker := time.NewTicker(requestEvery)
	defer ticker.Stop()
	for id := int64(1); ; id++ {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if a.resting.Load() {
			continue
		}
		if !a.admit(id) {
			a.record(id, errNoWorker)
			continue
		}
		a.running.Go(func() {
			a.record(id, a.exec(ctx, requestTimeout, int(id), fmt.Sprintf("INSERT INTO writes VALUES (%d)", id)))
		})
	}
}

func (a *application) admit(id int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.open) == workers {
		return false
	}
	a.open[id] = time.Now()
	return true
}

// exec sends a statement to the first address that lets it log in, as a connector with a list of hosts does. turn picks where it begins.
func (a *application) exec(ctx context.Context, timeout time.Duration, turn int, statement string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var conn *sql.Conn
	for i := range a.pools {
		if conn, err = a.pools[(turn+i)%len(a.pools)].Conn(ctx); err == nil {
			break
		}
	}
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.ExecContext(ctx, statement)
	return err
}

func (a *application) record(id int64, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.open, id)
	if err != nil {
		a.failures = append(a.failures, failure{time.Now(), causeOf(err)})
		return
	}
	a.acks, a.rows = append(a.acks, time.Now()), append(a.rows, id)
}

func causeOf(err error) string {
	if refusal, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return fmt.Sprint("error ", refusal.Number)
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		return "failed " + failed.Op
	}
	return err.Error()
}

// wroteSince reports whether a write was acknowledged after a moment.
func (a *application) wroteSince(moment time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.acks) > 0 && a.acks[len(a.acks)-1].After(moment)
}

// content reports whether the last second had writes and no error, and no older request still waits.
func (a *application) content() bool {
	recently := time.Now().Add(-time.Second)
	wrote := a.wroteSince(recently)
	a.mu.Lock()
	defer a.mu.Unlock()
	failed := len(a.failures) > 0 && a.failures[len(a.failures)-1].at.After(recently)
	waits := slices.ContainsFunc(slices.Collect(maps.Values(a.open)), recently.After)
	return wrote && !failed && !waits
}

// measure adds what the application has seen since a trouble began.
func (a *application) measure(c *cost, began, ended time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	c.NoWrites = withoutWrites(a.acks, began, now).Seconds()
	c.NoWritesAfter = withoutWrites(a.acks, ended, now).Seconds()
	c.Pause = slices.Max(append(outages(a.acks, began, now), 0)).Seconds()
	earlier, _ := slices.BinarySearchFunc(a.acks, began, time.Time.Compare)
	c.Writes = len(a.acks) - earlier
	causes := map[string]int{}
	for _, f := range a.failures {
		if f.at.After(began) {
			c.Errors++
			causes[f.cause]++
		}
	}
	for _, cause := range slices.Sorted(maps.Keys(causes)) {
		c.note("%d requests: %s", causes[cause], cause)
	}
}

func (a *application) acknowledged() []int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.rows)
}

// forget keeps lost rows from counting against later troubles.
func (a *application) forget(lost map[int64]bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rows = slices.DeleteFunc(a.rows, func(id int64) bool { return lost[id] })
}
