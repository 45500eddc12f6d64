package chaos

import (
	"context"
	"database/sql"
	"maps"
	"sync"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/check"
)

const (
	readPause = 25 * time.Millisecond
	// newestQuery reads more rows than the writers can have in flight.
	newestQuery = "SELECT id FROM writes ORDER BY n DESC LIMIT 48"
)

// readers read the newest rows. A row that one of them saw and that is gone in the end was a phantom.
type readers struct {
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu   sync.Mutex
	seen map[int64]time.Duration // when each write was first read
}

// startReaders starts a reader for each proxy.
func (d *Data) startReaders(ctx context.Context) *readers {
	var addresses []string
	for _, p := range d.Proxies {
		addresses = append(addresses, p.MySQL())
	}
	return d.startReadersAt(ctx, addresses)
}

// startDirectReaders starts a reader for each server. A server may show them what no proxy shows.
func (d *Data) startDirectReaders(ctx context.Context) *readers {
	var addresses []string
	for _, h := range d.Hosts {
		addresses = append(addresses, h.Addr())
	}
	return d.startReadersAt(ctx, addresses)
}

func (d *Data) startReadersAt(ctx context.Context, addresses []string) *readers {
	ctx, cancel := context.WithCancel(ctx)
	rs := &readers{cancel: cancel, seen: map[int64]time.Duration{}}
	for _, address := range addresses {
		db, err := openAsApplication(address)
		if err != nil {
			d.run.worse(Failed, "a reader for %s: %v", address, err)
			continue
		}
		rs.wg.Go(func() {
			defer db.Close()
			for ; ctx.Err() == nil; wait(ctx, readPause) {
				rs.read(ctx, db, d.run.Timeline)
			}
		})
	}
	return rs
}

func openAsApplication(address string) (*sql.DB, error) {
	cfg := mysql.NewConfig()
	cfg.User, cfg.Passwd, cfg.Net, cfg.Addr, cfg.DBName, cfg.Logger = dataUser, dataSecret, "tcp", address, dataDatabase, &mysql.NopLogger{}
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}

// read notes what one query shows. A failed query shows nothing, and judge voids a run with too few rows.
func (rs *readers) read(ctx context.Context, db *sql.DB, timeline *Timeline) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	rows, err := db.QueryContext(ctx, newestQuery)
	if err != nil {
		return
	}
	defer rows.Close()
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for id := int64(0); rows.Next() && rows.Scan(&id) == nil; {
		if _, known := rs.seen[id]; !known {
			rs.seen[id] = timeline.Since()
		}
	}
}

func (rs *readers) stop() {
	rs.cancel()
	rs.wg.Wait()
}

// sightings returns when each write above an id was first read.
func (rs *readers) sightings(above int64) map[int64]time.Duration {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	seen := maps.Clone(rs.seen)
	maps.DeleteFunc(seen, func(id int64, _ time.Duration) bool { return id <= above })
	return seen
}

// judge compares all that was read with the servers' final rows.
func (rs *readers) judge(r *Run, finals []check.DBFinal) {
	seen := rs.sightings(0)
	r.Stat("writes_read", len(seen))
	if len(seen) < fewestAcked {
		r.worse(Void, "the readers saw only %d writes, %d would say something", len(seen), fewestAcked)
	}
	for _, final := range finals {
		r.judgePhantoms(seen, final.Name, func(id int64) bool { return final.Rows[id] != nil })
	}
}

// phantom begins the report of a write that was read and is gone.
const phantom = "I5: a client read write"

func (r *Run) judgePhantoms(seen map[int64]time.Duration, server string, has func(id int64) bool) {
	for id, at := range seen {
		if !has(id) {
			r.Violation("%s %d at %v, and %s does not have it", phantom, id, at.Round(time.Millisecond), server)
		}
	}
}
