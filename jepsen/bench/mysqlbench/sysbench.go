package main

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// slack is how long a sysbench call may take beyond its load.
const slack = time.Minute

// seen is the result of one load on one route.
type seen struct {
	queries float64 // a second
	commits float64 // in all
	p95     float64 // ms, of a transaction
	cpu     float64 // µs of the proxy's for each query
}

// load runs sysbench for a while and reads what the proxy used meanwhile.
func (s *scene) load(ctx context.Context, w way, pt point, d time.Duration, args ...string) (seen, error) {
	before, err := gauge.ProcessorTime(w.pid)
	if err != nil {
		return seen{}, err
	}
	out, err := s.sysbench(ctx, w, pt, d, append(args, "run", "--time="+strconv.Itoa(int(d.Seconds())))...)
	if err != nil {
		return seen{}, err
	}
	after, err := gauge.ProcessorTime(w.pid)
	if err != nil {
		return seen{}, err
	}
	total, got, err := parseRun(out)
	if err != nil {
		return seen{}, fmt.Errorf("%w in:\n%s", err, out)
	}
	got.cpu = float64((after - before).Microseconds()) / total
	commits := commitsLine.FindStringSubmatch(out)
	if commits == nil {
		return seen{}, fmt.Errorf("no count of transactions in:\n%s", out)
	}
	got.commits, err = strconv.ParseFloat(commits[1], 64)
	return got, err
}

func (s *scene) sysbench(ctx context.Context, w way, pt point, d time.Duration, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, d+slack)
	defer cancel()
	host, port, err := net.SplitHostPort(w.addr)
	if err != nil {
		return "", err
	}
	command := append([]string{pt.script, "--mysql-host=" + host, "--mysql-port=" + port, "--mysql-user=" + stage.AppUser,
		"--mysql-password=" + s.Password(), "--mysql-db=" + stage.Database, "--tables=4", "--table-size=10000", "--threads=" + strconv.Itoa(pt.threads)}, args...)
	if pt.tls || w.passesTLS() {
		command = append(command, "--mysql-ssl=on")
	}
	out, err := s.Fleet.Run(ctx, "sysbench", command...)
	if err != nil {
		return "", err
	}
	if out.Code != 0 {
		return "", fmt.Errorf("sysbench %s, %s: exit %d: %s%s", pt.script, w.name, out.Code, out.Stdout, out.Stderr)
	}
	return out.Stdout, nil
}

var (
	queriesLine = regexp.MustCompile(`(?m)^\s+queries:\s+(\d+)\s+\(([\d.]+) per sec\.\)`)
	commitsLine = regexp.MustCompile(`(?m)^\s+transactions:\s+(\d+)`)
	p95Line     = regexp.MustCompile(`(?m)^\s+95th percentile:\s+([\d.]+)`)
)

// parseRun reads what sysbench says at the end of a run.
func parseRun(out string) (total float64, got seen, err error) {
	queries, p95 := queriesLine.FindStringSubmatch(out), p95Line.FindStringSubmatch(out)
	if queries == nil || p95 == nil {
		return 0, seen{}, fmt.Errorf("no figures of sysbench")
	}
	for _, figure := range []struct {
		text string
		into *float64
	}{{queries[1], &total}, {queries[2], &got.queries}, {p95[1], &got.p95}} {
		if *figure.into, err = strconv.ParseFloat(figure.text, 64); err != nil {
			return 0, seen{}, err
		}
	}
	if total == 0 {
		return 0, seen{}, fmt.Errorf("no query was answered")
	}
	return total, got, nil
}
