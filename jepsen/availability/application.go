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
	lifeEvery      = 50 * time.Millisecond // a life's commands and checks need the cores too
	requestTimeout = 30 * time.Second
	dialTimeout    = time.Second
	readerPort     = "6034"
)

var (
	errNoWorker = errors.New("no free worker")
	app         = login{"app", password}
	// notApplied are the errors after which, by docs/start/application.md, a write has not taken effect.
	notApplied = []uint16{1213, 1290, 1429, 1927}
)

// application gives a steady stream of requests to its workers. Each inserts a row, and is not repeated.
// It needs few connections until commits wait, and then one for each worker.
type application struct {
	addresses  []string
	connectors []driver.Connector // one for each address
	pools      []*sql.DB
	readers    []*sql.DB // of the reader ports
	stop       context.CancelFunc
	running    sync.WaitGroup
	every      time.Duration // between two requests
	resting    atomic.Bool   // no requests arrive
	varied     bool          // some requests are transactions, and some read their row at another address
	staleReads atomic.Int64

	mu       sync.Mutex
	acks     []time.Time
	rows     []int64 // acknowledged, and not yet reported as lost
	refused  []int64 // with one of notApplied
	failures []failure
	open     map[int64]time.Time // when each request in flight began
}

type failure struct {
	at    time.Time
	cause string
	via   string // the address that had let the client in; empty if none had
}

// failedAt is the error of a statement that was sent to an address.
type failedAt struct {
	address string
	error
}

func (f failedAt) Unwrap() error { return f.error }

func (s *site) connector(who login, host, port string) (driver.Connector, error) {
	if host != serviceIP {
		host = s.lab.Addr(host)
	}
	cfg := mysql.NewConfig()
	cfg.User, cfg.Passwd, cfg.DBName = who.user, who.password, "shop"
	cfg.Net, cfg.Addr, cfg.Timeout = "tcp", net.JoinHostPort(host, port), dialTimeout
	cfg.Logger = &mysql.NopLogger{} // connections break on purpose
	return mysql.NewConnector(cfg)
}

func (d *side) startApplication(ctx context.Context) (*application, error) {
	a := &application{open: map[int64]time.Time{}, every: requestEvery, addresses: d.hosts}
	if d.life {
		a.every, a.varied = lifeEvery, true
	}
	port := d.port
	if d.layout.is("address") {
		a.addresses = []string{serviceIP}
		if d.layout.is("port-3306") {
			port = "3306"
		}
	}
	for _, host := range a.addresses {
		connector, err := d.connector(app, host, port)
		if err != nil {
			return nil, err
		}
		a.connectors = append(a.connectors, connector)
		if d.life {
			if connector, err = d.connector(app, host, readerPort); err != nil {
				return nil, err
			}
			a.readers = append(a.readers, sql.OpenDB(connector))
		}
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
	return each(slices.Concat(a.pools, a.readers), (*sql.DB).Close)
}

func (a *application) serve(ctx context.Context) {
	ticker := time.NewTicker(a.every)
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
		a.running.Go(func() { a.record(id, a.request(ctx, id)) })
	}
}

// request inserts a row, which counts how often that was done.
func (a *application) request(ctx context.Context, id int64) error {
	const variety = 5
	statements := []string{fmt.Sprintf("INSERT INTO writes (id) VALUES (%d) ON DUPLICATE KEY UPDATE times = times + 1", id)}
	if a.varied && id%variety == 0 {
		statements = []string{"BEGIN", statements[0], "COMMIT"}
	}
	err := a.exec(ctx, requestTimeout, int(id), statements...)
	if err == nil && a.varied && id%variety == 1 {
		a.running.Go(func() { a.readBack(ctx, id) })
	}
	if len(a.readers) > 0 && id%(4*variety) == 2 {
		a.running.Go(func() { a.writeAsReader(ctx, id) })
	}
	return err
}

// sneak is a procedure that does all it can to write in a read-only session.
const sneak = `CREATE PROCEDURE sneak(n BIGINT) BEGIN DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END;
	SET SESSION TRANSACTION READ WRITE; COMMIT; DO SLEEP(0.3); INSERT INTO writes (id) VALUES (n); COMMIT; END`

// writeAsReader calls it at a reader port. Its row counts as refused, whatever the answer is.
func (a *application) writeAsReader(ctx context.Context, id int64) {
	ctx, cancel := context.WithTimeout(ctx, 2*dialTimeout)
	defer cancel()
	_, _ = a.readers[int(id)%len(a.readers)].ExecContext(ctx, fmt.Sprintf("CALL sneak(%d)", -id))
	a.mu.Lock()
	defer a.mu.Unlock()
	a.refused = append(a.refused, -id)
}

// readBack counts a read that misses an acknowledged row. A read that fails shows nothing.
func (a *application) readBack(ctx context.Context, id int64) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	var times int
	err := a.pools[int(id+1)%len(a.pools)].QueryRowContext(ctx, fmt.Sprint("SELECT times FROM writes WHERE id = ", id)).Scan(&times)
	if errors.Is(err, sql.ErrNoRows) {
		a.staleReads.Add(1)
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

// exec sends statements to the first address that lets it log in, as a connector with a list of hosts does. turn picks where it begins.
func (a *application) exec(ctx context.Context, timeout time.Duration, turn int, statements ...string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var conn *sql.Conn
	var at int
	for i := range a.pools {
		at = (turn + i) % len(a.pools)
		if conn, err = a.pools[at].Conn(ctx); err == nil {
			break
		}
	}
	if err != nil {
		return err
	}
	defer conn.Close()
	for _, statement := range statements {
		if _, err = conn.ExecContext(ctx, statement); err != nil {
			break
		}
	}
	if err == nil {
		return nil
	}
	if len(statements) > 1 { // the transaction may be open
		_ = conn.Raw(func(any) error { return driver.ErrBadConn }) // that error closes the connection
	}
	return failedAt{a.addresses[at], err}
}

func (a *application) record(id int64, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.open, id)
	if refusal, ok := errors.AsType[*mysql.MySQLError](err); ok && slices.Contains(notApplied, refusal.Number) {
		a.refused = append(a.refused, id)
	}
	if err != nil {
		sent, _ := errors.AsType[failedAt](err)
		a.failures = append(a.failures, failure{time.Now(), causeOf(err), sent.address})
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

// errorsBeside counts the errors since a moment, without those at the proxies of some hosts and at a service address, which may be on one.
func (a *application) errorsBeside(down []string, since time.Time) (n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	excused := func(via string) bool {
		return slices.Contains(down, via) || len(down) > 0 && (len(a.addresses) == 1 || len(down) == len(a.addresses))
	}
	for _, f := range a.failures {
		if f.at.After(since) && !excused(f.via) {
			n++
		}
	}
	return n
}

func (a *application) history() history {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clip(a.acks) // record only appends
}

// answers returns the acknowledged rows, and hands over those that were refused since the last call.
func (a *application) answers() (acknowledged, refused []int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	refused, a.refused = a.refused, nil
	return slices.Clone(a.rows), refused
}

// forget keeps lost rows from counting against later troubles.
func (a *application) forget(lost map[int64]bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rows = slices.DeleteFunc(a.rows, func(id int64) bool { return lost[id] })
}
