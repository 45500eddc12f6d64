package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// rate is one round of sysbench, in transactions a second.
type rate struct {
	Committed float64 `json:"committed"`
	Applied   float64 `json:"applied"` // the time includes the replicas' catch-up
}

// prepare makes the tables and warms the servers.
func (s *system) prepare(ctx context.Context) error {
	if err := errors.Join(s.ready(ctx), s.servers[0].Exec(ctx, "CREATE TABLE "+marksTable+" (id BIGINT PRIMARY KEY)"), s.caughtUp(ctx)); err != nil {
		return err
	}
	db, err := s.open()
	if err != nil {
		return err
	}
	defer db.Close()
	if err := load.Prepare(ctx, db); err != nil {
		return err
	}
	if _, err := s.sysbench(ctx, 0, "--auto-inc=off", "prepare"); err != nil { // Galera's auto-increment leaves gaps, so updates would miss
		return err
	}
	_, err = s.rate(ctx, time.Second)
	return err
}

var transactionsLine = regexp.MustCompile(`transactions: +\d+ +\(([\d.]+) per sec`)

func (s *system) rate(ctx context.Context, d time.Duration) (r rate, err error) {
	out, err := s.sysbench(ctx, d, "--threads=16", fmt.Sprint("--time=", int(d.Seconds())), "run")
	if err != nil {
		return r, err
	}
	ended, found := time.Now(), transactionsLine.FindStringSubmatch(out)
	if found == nil {
		return r, fmt.Errorf("sysbench printed no rate: %s", out)
	}
	r.Committed, err = strconv.ParseFloat(found[1], 64)
	err = errors.Join(err, s.caughtUp(ctx))
	r.Applied = r.Committed * d.Seconds() / (d + time.Since(ended)).Seconds()
	return r, err
}

func (s *system) sysbench(ctx context.Context, d time.Duration, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, d+time.Minute)
	defer cancel()
	host, port, err := net.SplitHostPort(s.proxy)
	if err != nil {
		return "", err
	}
	if s.relayed {
		args = append([]string{"--mysql-ssl=on"}, args...)
	}
	out, err := s.fleet.Run(ctx, "sysbench", append([]string{
		"oltp_write_only", "--mysql-host=" + host, "--mysql-port=" + port, "--mysql-user=" + stage.AppUser, "--mysql-password=" + s.password,
		"--mysql-db=" + stage.Database, "--tables=2", "--table-size=10000", "--rand-type=uniform",
	}, args...)...)
	if err == nil && out.Code != 0 {
		err = fmt.Errorf("sysbench exits with %d: %s%s", out.Code, out.Stdout, out.Stderr)
	}
	return out.Stdout, err
}
