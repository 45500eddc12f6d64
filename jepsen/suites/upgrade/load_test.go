package upgrade

import (
	"fmt"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// underLoad runs a step between two stretches of acknowledged writes, and returns the writes that failed.
func (s *site) underLoad(step func()) []load.Failure {
	cfg := load.Config{Connections: 2, Every: 20 * time.Millisecond, Timeout: 30 * time.Second}
	for _, p := range s.Proxies {
		db, err := s.Open(p)
		s.must(err)
		defer db.Close()
		cfg.DBs = append(cfg.DBs, db)
	}
	if len(s.loads) > 0 {
		cfg.After = s.loads[len(s.loads)-1].Last()
	} else {
		s.must(load.Prepare(s.ctx, cfg.DBs[0]))
	}
	l := load.Start(s.ctx, cfg)
	defer l.Stop()
	s.loads = append(s.loads, l)
	s.writesGoOn(l)
	step()
	s.writesGoOn(l)
	l.Stop()
	return l.Failures(l.Span())
}

func (s *site) failsNoWrite(name string, step func()) {
	s.t.Helper()
	if failures := s.underLoad(step); len(failures) > 0 {
		s.t.Fatalf("%s: %d writes failed, the first with: %v", name, len(failures), failures[0].Err)
	}
	l := s.loads[len(s.loads)-1]
	writes, _ := l.Acknowledged()
	s.t.Logf("%s: %d writes, the slowest took %v", name, writes, l.LongestWait(l.Span()).Round(time.Millisecond))
}

func (s *site) writesGoOn(l *load.Load) {
	before, _ := l.Acknowledged()
	s.eventually("writes go on", func() error {
		if now, _ := l.Acknowledged(); now < before+20 {
			return fmt.Errorf("%d were acknowledged; failures: %v", now-before, load.Count(l.Failures(l.Span())))
		}
		return nil
	})
}

func (s *site) lostNoRow(primary int) {
	s.must(s.CaughtUp(s.ctx, primary))
	for _, server := range s.Servers {
		for _, l := range s.loads {
			loss, err := l.Examine(s.ctx, server.DB(), stage.Database)
			s.must(err)
			if len(loss.Lost)+len(loss.Doubled)+len(loss.Partial) > 0 {
				s.t.Errorf("%s: %+v", server.Name(), loss)
			}
		}
	}
}
