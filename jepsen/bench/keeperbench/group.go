package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/cli/bench"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

// members of each group.
const members = 3

// slack is a load's extra time for connecting and for writing the initial keys.
const slack = time.Minute

// group is a store under test. start starts its members and returns the load command. args adds a point's arguments.
type group struct {
	name  string
	start func(ctx context.Context, p *plan, f *fleet.Fleet) (load []string, err error)
	args  func(pt point) []string
}

var (
	zero = group{name: "zero", start: startZero, args: func(pt point) []string { return []string{pt.op} }}
	etcd = group{name: "etcd", start: startEtcd, args: func(pt point) []string {
		if pt.op == "get" {
			return []string{"--reads", "100"}
		}
		return nil
	}}
)

// round is what one round saw, by the group's name and the point's.
type round map[string]map[string]*seen

// seen is one point of one group.
type seen struct {
	bench.Result
	errors uint64
}

// measure runs all rounds.
func (p *plan) measure(ctx context.Context) ([]round, error) {
	var rounds []round
	for n := range p.rounds {
		r := make(round)
		order := []group{zero, etcd}
		if n%2 == 1 {
			order[0], order[1] = order[1], order[0]
		}
		for _, g := range order {
			got, err := p.turn(ctx, g, n+1)
			if err != nil {
				return nil, fmt.Errorf("%s, round %d: %w", g.name, n+1, err)
			}
			r[g.name] = got
		}
		rounds = append(rounds, r)
	}
	return rounds, nil
}

// turn measures one group, from its start to its end.
func (p *plan) turn(ctx context.Context, g group, n int) (got map[string]*seen, err error) {
	unix.Sync() // flush the previous group's dirty pages
	mode := api.TrustClosed
	if p.plain {
		mode = api.TrustOpen
	}
	f, err := fleet.New(fleet.Options{BinDir: p.bin, TempDir: p.dir, KeepOnFailure: true, Trust: mode})
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			f.Fail()
		}
		err = errors.Join(err, f.Close())
	}()
	load, err := g.start(ctx, p, f)
	if err != nil {
		return nil, err
	}
	if p.settle > 0 {
		first := *p
		first.duration = p.settle
		pt := point{"settle", "put", 64}
		if _, err := first.load(ctx, f, append(load, g.args(pt)...), pt); err != nil {
			return nil, fmt.Errorf("settle: %w", err)
		}
	}
	got = make(map[string]*seen)
	for _, pt := range p.points {
		if got[pt.name], err = p.load(ctx, f, append(load, g.args(pt)...), pt); err != nil {
			return nil, fmt.Errorf("%s: %w", pt.name, err)
		}
		fmt.Fprintf(os.Stderr, "round %d, %s: %-8s %8.0f a second, p50 %.2f ms, p99 %.2f ms, %d errors\n", n, g.name, pt.name,
			got[pt.name].Ops, got[pt.name].P50MS, got[pt.name].P99MS, got[pt.name].errors)
	}
	return got, nil
}

// load runs one load to its end, in a process of its own.
func (p *plan) load(ctx context.Context, f *fleet.Fleet, command []string, pt point) (*seen, error) {
	ctx, cancel := context.WithTimeout(ctx, p.warmup+p.duration+slack)
	defer cancel()
	command = append(command, "--clients", strconv.Itoa(pt.clients), "--size", strconv.Itoa(p.size), "--keys", strconv.Itoa(p.keys),
		"--duration", p.duration.String(), "--warmup", p.warmup.String())
	if pt.op == "watch" {
		command = append(command, "--rate", strconv.Itoa(p.rate))
	}
	out, err := f.Run(ctx, command[0], command[1:]...)
	if err != nil {
		return nil, err
	}
	if out.Code != 0 {
		return nil, fmt.Errorf("%q: exit %d: %s%s", command, out.Code, out.Stdout, out.Stderr)
	}
	var report bench.Report
	if err := json.Unmarshal([]byte(out.Stdout), &report); err != nil {
		return nil, fmt.Errorf("%q: its report: %w", command, err)
	}
	result := map[string]*bench.Result{"put": report.Put, "get": report.Get, "watch": report.Watch}[pt.op]
	if result == nil || result.Count == 0 {
		return nil, fmt.Errorf("%q: nothing was answered: %s", command, out.Stdout)
	}
	s := &seen{Result: *result}
	for _, n := range report.Errors {
		s.errors += n
	}
	return s, nil
}

func startZero(ctx context.Context, p *plan, f *fleet.Fleet) ([]string, error) {
	var extra []string
	if p.store != "" {
		extra = []string{"--log-store", p.store}
	}
	if _, err := f.StartKeepers(ctx, members, extra...); err != nil {
		return nil, err
	}
	if _, err := f.Leader(ctx); err != nil {
		return nil, err
	}
	return []string{filepath.Join(p.bin, "zeroctl"), "--keepers", f.KeeperAddrs(), "--output", "json", "bench"}, nil
}
