package main

import (
	"context"
	"crypto/tls"
	"database/sql/driver"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
)

const (
	dialers      = 32              // clients that log in at once
	loginTime    = 5 * time.Second // length of the login measurement
	memoryPause  = 5 * time.Second // lets the runtime release the logins' memory before the measurement
	clientsBound = 2 * time.Minute
)

// logged is zeroproxy's cost for clients that only log in.
type logged struct {
	IdleMiB   float64 `json:"idle_mib"`   // of the whole process, with all idle clients
	EmptyMiB  float64 `json:"empty_mib"`  // the same without a client
	Logins    float64 `json:"logins"`     // a second, each with its own connection
	LoginCPUs float64 `json:"login_cpus"` // µs of processor time for each
}

// clients measures idle clients, then logins.
func (s *scene) clients(ctx context.Context, idle int, encrypted bool) (*logged, error) {
	ctx, cancel := context.WithTimeout(ctx, clientsBound)
	defer cancel()
	connector, err := s.connector(encrypted)
	if err != nil {
		return nil, err
	}
	pid, err := s.restartProxy(ctx)
	if err != nil {
		return nil, err
	}
	l := new(logged)
	if l.EmptyMiB, err = gauge.Memory(pid); err != nil {
		return nil, err
	}
	if l.IdleMiB, err = idleMemory(ctx, connector, pid, idle); err != nil {
		return nil, err
	}
	before, err := gauge.ProcessorTime(pid)
	if err != nil {
		return nil, err
	}
	var count atomic.Int64
	end := time.Now().Add(loginTime)
	err = together(func(int) error {
		for time.Now().Before(end) {
			conn, err := connector.Connect(ctx)
			if err != nil {
				return err
			}
			count.Add(1)
			if err := conn.Close(); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("log in: %w", err)
	}
	after, err := gauge.ProcessorTime(pid)
	if err != nil {
		return nil, err
	}
	l.Logins = float64(count.Load()) / loginTime.Seconds()
	l.LoginCPUs = float64((after - before).Microseconds()) / float64(count.Load())
	return l, nil
}

// idleMemory is the process's memory while n clients are logged in that have asked for nothing yet.
func idleMemory(ctx context.Context, connector driver.Connector, pid, n int) (mib float64, err error) {
	conns := make([]driver.Conn, n)
	defer func() {
		for _, conn := range conns {
			if conn != nil {
				err = errors.Join(err, conn.Close())
			}
		}
	}()
	err = together(func(first int) error {
		for i := first; i < n; i += dialers {
			conn, err := connector.Connect(ctx)
			if err != nil {
				return fmt.Errorf("idle client %d: %w", i+1, err)
			}
			conns[i] = conn
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	select {
	case <-time.After(memoryPause):
		return gauge.Memory(pid)
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// together runs fn for each of the dialers and joins their errors.
func together(fn func(i int) error) error {
	var wg sync.WaitGroup
	errs := make([]error, dialers)
	for i := range dialers {
		wg.Go(func() { errs[i] = fn(i) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (s *scene) connector(encrypted bool) (driver.Connector, error) {
	cfg, err := mysql.ParseDSN(s.DSN(s.Proxies[0]))
	if err != nil {
		return nil, err
	}
	cfg.DBName = "" // the login alone is measured; the proxy opens a server connection for it in any case
	if encrypted {
		cfg.TLS = &tls.Config{InsecureSkipVerify: true} // the certificate was made for this run
	}
	return mysql.NewConnector(cfg)
}
