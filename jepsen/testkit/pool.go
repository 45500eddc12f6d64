package testkit

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync"
)

// Pool lends groups of running servers to the tests of one package. A start costs far more than a reset, so tests take turns with a
// group. Parallel tests each get their own. TestMain must Close the pool.
type Pool struct {
	// Size is the number of servers in a group. Their IDs count from 1.
	Size int
	// Config describes each server, apart from its ID.
	Config ServerConfig
	// Prepare is SQL that runs once on each new server, and makes the accounts that all tests share.
	Prepare string

	mu   sync.Mutex
	idle []*Group
}

// Take lends a group until the test ends. It skips the test as Need does.
// Each server is as after Prepare: see Group.reset. A failed test's group is not lent again.
func (p *Pool) Take(t TB) *Group {
	t.Helper()
	p.Config.Programs.orMariaDB().need(t)
	g, err := p.take(context.Background())
	if err != nil {
		t.Fatalf("take servers: %v", err)
	}
	t.Cleanup(func() {
		if !t.Failed() {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.idle = append(p.idle, g)
		} else if err := g.close(); err != nil {
			t.Errorf("close the servers: %v", err)
		}
	})
	return g
}

func (p *Pool) take(ctx context.Context) (g *Group, err error) {
	p.mu.Lock()
	if last := len(p.idle) - 1; last >= 0 {
		g, p.idle = p.idle[last], p.idle[:last]
	}
	p.mu.Unlock()
	if g == nil {
		g = &Group{Servers: make([]*Server, p.Size), baselines: make([]baseline, p.Size)}
		err = g.each(func(i int) error { return p.start(ctx, g, i) })
	}
	if err == nil {
		err = g.reset(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, g.close())
	}
	return g, nil
}

func (p *Pool) start(ctx context.Context, g *Group, i int) error {
	cfg := p.Config
	cfg.ID = uint32(i + 1)
	s, err := NewServer(ctx, cfg)
	if err != nil {
		return err
	}
	g.Servers[i] = s
	if err := s.Start(ctx); err != nil {
		return err
	}
	if err := s.Force(ctx, cmp.Or(p.Prepare, "DO 0")); err != nil {
		return err
	}
	g.baselines[i], err = s.baseline(ctx)
	return err
}

// Close ends the servers. No test may be running.
func (p *Pool) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var errs []error
	for _, g := range p.idle {
		errs = append(errs, g.close())
	}
	p.idle = nil
	return errors.Join(errs...)
}

// Group is the servers of one test.
type Group struct {
	Servers   []*Server
	baselines []baseline
}

func (g *Group) each(fn func(i int) error) error {
	var wg sync.WaitGroup
	errs := make([]error, len(g.Servers))
	for i := range g.Servers {
		wg.Go(func() { errs[i] = fn(i) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (g *Group) close() error {
	return g.each(func(i int) error {
		if g.Servers[i] == nil {
			return nil
		}
		return g.Servers[i].Close()
	})
}

// Exec runs SQL as root on one server, in a private session. If that wrote to the binary log, Exec returns only when every connected
// replica in the group has received the write. Semi-sync alone waits for one of them, and a test would race with the others.
func (g *Group) Exec(ctx context.Context, on *Server, text string) error {
	var written string
	if err := on.session(ctx, []string{text}, on.Pick("SELECT @@last_gtid", "SELECT @@global.gtid_executed"), &written); err != nil || written == "" {
		return err
	}
	for _, replica := range g.Servers {
		if replica == on || !replica.Running() || replica.paused.Load() {
			continue
		}
		if err := poll(ctx, func(ctx context.Context) error { return replica.owed(ctx, on.Instance, written) }); err != nil {
			return err
		}
	}
	return nil
}

// owed returns an error while m is connected to source by GTID, and has not yet received the transaction gtid.
func (m *Instance) owed(ctx context.Context, source *Instance, gtid string) error {
	s, err := m.ReplicaStatus(ctx)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}
	if err != nil || s["Slave_IO_Running"] != "Yes" || s["Master_Port"] != fmt.Sprint(source.Port()) || s["Using_Gtid"] == "No" {
		return err
	}
	if reached, err := m.covers(ctx, s["Gtid_IO_Pos"], gtid); err != nil || reached {
		return err
	}
	return fmt.Errorf("%s has received %q, and not %s", m.cfg.Name, s["Gtid_IO_Pos"], gtid)
}

// reaches reports whether a position has come as far as gtid in that GTID's domain.
func reaches(position, gtid string) bool {
	parse := func(text string) (domain, sequence uint64, ok bool) {
		_, err := fmt.Sscanf(text, "%d-%d-%d", &domain, new(uint64), &sequence)
		return domain, sequence, err == nil
	}
	domain, sequence, _ := parse(gtid) // the server's own text
	for part := range strings.SplitSeq(position, ",") {
		if d, s, ok := parse(part); ok && d == domain && s >= sequence {
			return true
		}
	}
	return false
}
