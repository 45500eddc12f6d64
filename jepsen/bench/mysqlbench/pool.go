package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// idleTurn is the time in which each mostly idle client sends one query.
	idleTurn = 10 * time.Second
	// sampleEvery is how often the server's connections are counted.
	sampleEvery = 100 * time.Millisecond
)

// pooled is what is measured with the pool on.
type pooled struct {
	Connects map[string]float64 `json:"connects"` // a second, each with one query, by the way's name
	Ratios   map[string]float64 `json:"ratios"`   // of Connects, to HAProxy
	Idle     int                `json:"idle,omitempty"`
	Servers  int                `json:"server_connections,omitempty"` // the most that Idle clients had, from the first login on
}

// pooled turns the pool on, with the default max_conn.
func (p *plan) pooled(ctx context.Context, s *scene) (*pooled, error) {
	ctx, cancel := context.WithTimeout(ctx, clientsBound+time.Duration(p.rounds*len(s.ways))*p.duration)
	defer cancel()
	ways := s.ways
	if p.with != "" {
		return nil, nil // an older build would refuse the key
	}
	if err := s.PushGroupKeys(ctx, "pool: true"); err != nil {
		return nil, err
	}
	var rounds []map[string]float64
	for n := range p.rounds {
		round := map[string]float64{}
		for i := range ways {
			w := ways[(n+i)%len(ways)]
			var err error
			if round[w.name], err = s.connects(ctx, w, p.duration); err != nil {
				return nil, fmt.Errorf("a connection for each query, %s: %w", w.name, err)
			}
		}
		rounds = append(rounds, round)
	}
	r := &pooled{Connects: map[string]float64{}, Ratios: map[string]float64{}, Idle: p.idle}
	for _, w := range ways {
		r.Connects[w.name] = gauge.Median(rounds, func(r map[string]float64) float64 { return r[w.name] })
		r.Ratios[w.name] = gauge.Median(rounds, func(r map[string]float64) float64 { return r[w.name] / r[haproxy] })
	}
	var err error
	if p.idle > 0 {
		r.Servers, err = s.mostlyIdle(ctx, p.idle)
	}
	return r, err
}

func (r *pooled) print(w io.Writer) {
	for _, name := range slices.Sorted(maps.Keys(r.Connects)) {
		fmt.Fprintf(w, "a connection for each query, pool on, %s: %.0f a second, %.2f of HAProxy\n", name, r.Connects[name], r.Ratios[name])
	}
	if r.Idle > 0 {
		fmt.Fprintf(w, "%d mostly idle clients, pool on: at most %d server connections\n", r.Idle, r.Servers)
	}
}

// connectorTo logs in by a way, with the database.
func (s *scene) connectorTo(w way) (driver.Connector, error) {
	cfg, err := mysql.ParseDSN(s.DSN(s.Proxies[0]))
	if err != nil {
		return nil, err
	}
	cfg.Addr = w.addr
	if w.passesTLS() {
		cfg.TLS = &tls.Config{InsecureSkipVerify: true} // the certificate was made for this run
	}
	return mysql.NewConnector(cfg)
}

func pointSelect(ctx context.Context, conn driver.Conn, n int) error {
	rows, err := conn.(driver.QueryerContext).QueryContext(ctx, "SELECT c FROM sbtest1 WHERE id="+strconv.Itoa(1+n%10_000), nil)
	if err != nil {
		return err
	}
	return errors.Join(rows.Next(make([]driver.Value, 1)), rows.Close())
}

// connects returns how often a second clients log in, read a row and leave.
func (s *scene) connects(ctx context.Context, w way, d time.Duration) (float64, error) {
	connector, err := s.connectorTo(w)
	if err != nil {
		return 0, err
	}
	var count atomic.Int64
	begin := time.Now()
	err = together(func(int) error {
		for time.Since(begin) < d {
			conn, err := connector.Connect(ctx)
			if err != nil {
				return err
			}
			if err := errors.Join(pointSelect(ctx, conn, int(count.Add(1))), conn.Close()); err != nil {
				return err
			}
		}
		return nil
	})
	return float64(count.Load()) / time.Since(begin).Seconds(), err
}

// mostlyIdle returns the most server connections while n clients log in, and then each send one query in idleTurn.
func (s *scene) mostlyIdle(ctx context.Context, n int) (most int, err error) {
	if _, err := s.restartProxy(ctx); err != nil {
		return 0, err
	}
	connector, err := s.connectorTo(way{name: zero, addr: s.Proxies[0].MySQL()})
	if err != nil {
		return 0, err
	}
	conns := make([]driver.Conn, n)
	done := make(chan error, 1)
	go func() {
		done <- together(func(first int) (err error) {
			for i := first; i < n && err == nil; i += dialers {
				conns[i], err = connector.Connect(ctx)
			}
			for i := first; i < n && err == nil; i += dialers {
				wait.Sleep(ctx, idleTurn*dialers/time.Duration(max(n, dialers)))
				err = pointSelect(ctx, conns[i], i)
			}
			return err
		})
	}()
	for tick := time.Tick(sampleEvery); ; {
		select {
		case ended := <-done:
			for _, conn := range conns {
				if conn != nil {
					ended = errors.Join(ended, conn.Close())
				}
			}
			return most, errors.Join(err, ended)
		case <-tick:
			text, asked := s.Servers[0].Value(ctx, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER='"+stage.AppUser+"'")
			count, parsed := strconv.Atoi(text)
			most, err = max(most, count), cmp.Or(err, asked, parsed)
		}
	}
}
