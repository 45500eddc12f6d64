package fencewatch

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/lease"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// server has a write that blocks read_only=1 until it is ended.
type server struct {
	look    lease.Look
	ended   chan struct{}
	lingers atomic.Bool
	probed  atomic.Bool
}

func (s *server) Known() (lease.Look, error)            { return s.look, nil }
func (s *server) Pending(context.Context) (bool, error) { return s.lingers.Load(), nil }

func (s *server) SetReadOnly(ctx context.Context) error {
	select {
	case <-s.ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

var times = clock.For(clock.Default)

// fence runs one statement, which begins on time and is abandoned after limit.
func (s *server) fence(t *testing.T, limit time.Duration) (w *Watch, took time.Duration, err error) {
	began := clock.Now()
	s.ended = make(chan struct{})
	w = New(Config{
		Database: s, Witness: s, Hurry: func() {}, Log: hclog.NewNullLogger(),
		Term: func() (clock.Instant, clock.Times) { return began.Add(times.Fence), times },
		EndWrites: func(context.Context, bool) error {
			close(s.ended)
			return nil
		},
		Probe: func(context.Context) error {
			s.probed.Store(true)
			return nil
		},
	})
	var running sync.WaitGroup
	running.Go(func() { w.Run(t.Context()) })
	t.Cleanup(running.Wait)
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	err = w.SetReadOnly(ctx)
	return w, clock.Since(began), err
}

func TestWritesEndBeforeTheKill(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		lossless := lease.Look{Grant: api.Grant{Policy: api.PolicyLossless, Open: true}, SemiSync: mysql.SemiSync{SourceActive: true}.SourceOn()}
		degraded, waiting, replica := lossless, lossless, lossless
		degraded.Grant.Degraded = true
		waiting.SemiSync.WaitSessions = 1
		replica.Grant.Primary.Address = "another"
		for name, test := range map[string]struct {
			look     lease.Look
			from, to time.Duration
		}{
			"available":    {lease.Look{Grant: api.Grant{Policy: api.PolicyAvailable}}, shortestWrite, times.Fence - times.Kill},
			"degraded":     {degraded, shortestWrite, times.Fence - times.Kill},
			"lossless":     {lossless, longestWrite, longestWrite + time.Second},
			"commits wait": {waiting, time.Minute, time.Hour},
			"replica":      {replica, time.Minute, time.Hour},
		} {
			if _, took, err := (&server{look: test.look}).fence(t, time.Minute); took < test.from || took >= test.to {
				t.Errorf("%s: read_only=1 ended after %v with %v, want %v to %v", name, took, err, test.from, test.to)
			}
		}
	})
}

func TestAbandonedStatement(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		for _, leaves := range []bool{true, false} {
			s := &server{}
			s.lingers.Store(true)
			w, _, err := s.fence(t, lookEvery)
			time.Sleep(time.Second)
			if err == nil || !w.Fencing() || !w.Due() {
				t.Fatalf("while it lingers: %v, fencing %v, due %v", err, w.Fencing(), w.Due())
			}
			if leaves {
				s.lingers.Store(false)
				time.Sleep(3 * lookEvery)
			} else {
				time.Sleep(longestDoubt)
			}
			if w.Fencing() || s.probed.Load() != leaves {
				t.Errorf("it leaves: %v; fencing %v, probed %v", leaves, w.Fencing(), s.probed.Load())
			}
		}
	})
}
