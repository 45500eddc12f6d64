package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/markers"
)

// replayPart is the name by which -only picks the loads with the key replay.
const replayPart = "replay"

// replayPoints are transactions of four writes, and single inserts with autocommit.
var replayPoints = []point{{"write_only_16", "oltp_write_only", 16, false}, {"insert_16", "oltp_insert", 16, false}}

// replayCost is what the key replay costs under one load. Each pair is without the key and with it.
type replayCost struct {
	Name    string     `json:"name"`
	Server  string     `json:"server_version"`
	Commits [2]float64 `json:"commits"`               // a second
	CPUs    [2]float64 `json:"cpu_us"`                // the proxy's processor time for each query
	Ratio   float64    `json:"ratio"`                 // of commits a second, with the key to without
	Other   float64    `json:"ratio_other,omitempty"` // of commits a second with the key, this build to that of -with
}

// replay measures on a fleet of its own. The primary syncs each commit and waits for a replica, because only such a group has markers.
func (p *plan) replay(ctx context.Context) (list []replayCost, err error) {
	f, err := fleet.New(fleet.Options{BinDir: p.bin, TempDir: p.dir, KeepOnFailure: true})
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			f.Fail()
		}
		err = errors.Join(err, f.Close())
	}()
	st, err := stage.Set(ctx, f, stage.Config{Proxies: 1, Servers: 2, Replay: true})
	if err != nil {
		return nil, err
	}
	version, err := st.Servers[0].Version(ctx)
	if err != nil {
		return nil, err
	}
	s, through := &scene{Stage: st}, way{name: zero, addr: st.Proxies[0].MySQL(), pid: st.Proxies[0].PID()}
	if _, err := s.sysbench(ctx, through, point{script: "oltp_read_write", threads: 1}, 0, "prepare"); err != nil {
		return nil, err
	}
	ways := []way{through, through} // only the first is without the key
	if p.with != "" {
		proxy, err := f.StartProxy(ctx, fleet.ProxyConfig{Name: other, Cluster: stage.Cluster, Process: fleet.Process{Path: p.with}})
		if err != nil {
			return nil, err
		}
		ways = append(ways, way{name: other, addr: proxy.MySQL(), pid: proxy.PID()})
	}
	for _, pt := range replayPoints {
		rounds := make([][3]seen, p.rounds)
		for n := range rounds {
			for i := range ways {
				on := (n + i) % len(ways)
				if rounds[n][on], err = s.replayLoad(ctx, ways[on], pt, on > 0, p.duration); err != nil {
					return nil, fmt.Errorf("round %d, %s, replay %v: %w", n+1, pt.name, on > 0, err)
				}
			}
			fmt.Fprintf(os.Stderr, "round %d, %s: %.0f commits without replay, %.0f with it\n", n+1, pt.name, rounds[n][0].commits, rounds[n][1].commits)
		}
		c := replayCost{Name: pt.name, Server: version, Ratio: gauge.Median(rounds, func(r [3]seen) float64 { return r[1].commits / r[0].commits })}
		for on := range 2 {
			c.Commits[on] = gauge.Median(rounds, func(r [3]seen) float64 { return r[on].commits / p.duration.Seconds() })
			c.CPUs[on] = gauge.Median(rounds, func(r [3]seen) float64 { return r[on].cpu })
		}
		if p.with != "" {
			c.Other = gauge.Median(rounds, func(r [3]seen) float64 { return r[1].commits / r[2].commits })
		}
		list = append(list, c)
	}
	return list, nil
}

// replayLoad runs one load with the key on or off. It fails unless every commit changed a marker, or none did.
func (s *scene) replayLoad(ctx context.Context, w way, pt point, on bool, d time.Duration) (got seen, _ error) {
	waiting, cancel := context.WithTimeout(ctx, slack)
	defer cancel()
	if err := errors.Join(s.PushReplay(waiting, on), s.CaughtUp(waiting, 0)); err != nil {
		return got, err
	}
	err := testkit.Poll(waiting, 50*time.Millisecond, func(context.Context) error { // until the proxy has the configuration
		return s.checkMarkers(waiting, on, func() (float64, error) {
			_, err := s.sysbench(waiting, w, point{script: pt.script, threads: 1}, 0, "run", "--events=1")
			return 1, err
		})
	})
	if err != nil {
		return got, err
	}
	err = s.checkMarkers(ctx, on, func() (_ float64, err error) {
		got, err = s.load(ctx, w, pt, d)
		return got.commits, err
	})
	return got, err
}

// checkMarkers compares the commits of write with those that the markers' table counted meanwhile.
func (s *scene) checkMarkers(ctx context.Context, on bool, write func() (commits float64, _ error)) error {
	var before, after float64
	read := func(into *float64) error {
		ctx, cancel := context.WithTimeout(ctx, slack)
		defer cancel()
		return s.Servers[0].DB().QueryRowContext(ctx, "SELECT COALESCE(SUM(commits), 0) FROM "+markers.Table(stage.AppUser)).Scan(into)
	}
	if err := read(&before); err != nil {
		return err
	}
	commits, err := write()
	if err := errors.Join(err, read(&after)); err != nil {
		return err
	}
	if marked := after - before; on && (marked != commits || marked == 0) || !on && marked != 0 {
		return fmt.Errorf("%.0f of %.0f commits changed a marker", marked, commits)
	}
	return nil
}

func (c replayCost) print(w io.Writer) {
	fmt.Fprintf(w, "%s on %s, replay on: %.0f commits a second instead of %.0f, which is %.2f; the proxy spends %.1f µs on a query instead of %.1f; each commit changed a marker\n",
		c.Name, c.Server, c.Commits[1], c.Commits[0], c.Ratio, c.CPUs[1], c.CPUs[0])
	if c.Other != 0 {
		fmt.Fprintf(w, "%s, replay on: %.2f of the other build's commits a second\n", c.Name, c.Other)
	}
}
