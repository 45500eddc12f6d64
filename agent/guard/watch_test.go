package guard

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/crashes"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	ownPID   = 100
	agentPID = 50
	initPID  = 1
)

var times = lease.For(lease.Default)

// server is a database server of which the guard wants something.
type server struct {
	began time.Time

	mu       sync.Mutex
	hangs    bool          // read_only=1 waits
	takes    time.Duration // read_only=1 succeeds after this time
	refuses  error
	immortal bool
	dead     bool
	did      []string
	at       []time.Duration // of did, since the test began
}

func (s *server) note(what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.did, s.at = append(s.did, what), append(s.at, time.Since(s.began))
}

func (s *server) SetReadOnly(ctx context.Context) error {
	s.mu.Lock()
	hangs, refuses, takes := s.hangs, s.refuses, s.takes
	s.mu.Unlock()
	if hangs {
		<-ctx.Done()
		return ctx.Err()
	}
	if takes > 0 && !wait.Sleep(ctx, takes) {
		return ctx.Err()
	}
	if refuses == nil {
		s.note("read-only")
	}
	return refuses
}

func (s *server) Kill(context.Context, string) error {
	if s.immortal {
		return mysql.ErrCannotKill
	}
	s.note("killed")
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dead = true
	return nil
}

func (s *server) Dead(context.Context, string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.dead
}

func (s *server) KeepReady(context.Context) error { return nil }

func (s *server) Attach(context.Context, string) (mysql.Process, error) {
	return mysql.Process{}, nil
}

// stand is a guard at work under a fake clock.
type stand struct {
	*watch
	server *server
	parent int
	mu     sync.Mutex
	ended  chan struct{}
}

// withGuard runs a test with a guard whose agent lives.
func withGuard(t *testing.T, test func(s *stand)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		post, err := Take(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		defer post.Close()
		post.agent.Store(agentPID)
		s := &stand{server: &server{began: time.Now()}, parent: agentPID, ended: make(chan struct{})}
		began := time.Now()
		s.watch = &watch{post: post, db: s.server, log: hclog.NewNullLogger(), self: ownPID,
			now: func() lease.Instant { return lease.Instant(time.Since(began) + time.Hour) },
			parent: func() int {
				s.mu.Lock()
				defer s.mu.Unlock()
				return s.parent
			}}
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			defer close(s.ended)
			s.run(ctx)
		}()
		synctest.Wait()
		test(s)
		cancel()
		<-s.ended
	})
}

// renew tells the guard of a lease from now on.
func (s *stand) renew() {
	end := s.now().Add(times.Lease)
	s.post.Arm(end.Add(-times.Fence), end.Add(-times.Kill))
}

func (s *stand) agentDies() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.parent = initPID
}

func (s *stand) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

func (s *stand) want(t *testing.T, ended bool, did ...string) {
	t.Helper()
	synctest.Wait()
	s.server.mu.Lock()
	defer s.server.mu.Unlock()
	if !slices.Equal(s.server.did, did) || s.hasEnded() != ended {
		t.Errorf("the server was made %v after %v, and the guard's end is %v; want %v, %v", s.server.did, s.server.at, s.hasEnded(), did, ended)
	}
}

func TestLivingAgentIsLeftAlone(t *testing.T) {
	withGuard(t, func(s *stand) {
		for range 100 {
			s.renew()
			time.Sleep(times.Beat)
		}
		s.want(t, false)
		time.Sleep(times.Lease - times.Fence - times.Beat) // the agent makes it read-only itself
		s.post.Disarm()
		time.Sleep(time.Minute)
		s.want(t, false)
	})
}

func TestDeadAgentsServerBecomesReadOnly(t *testing.T) {
	withGuard(t, func(s *stand) {
		s.renew()
		s.agentDies()
		time.Sleep(times.Lease - times.Fence)
		s.want(t, false)
		time.Sleep(times.Fence - times.Kill)
		s.want(t, true, "read-only")
	})
}

func TestHungAgentsServerBecomesReadOnly(t *testing.T) {
	withGuard(t, func(s *stand) {
		s.renew()
		time.Sleep(10 * times.Lease)
		s.want(t, false, "read-only") // once, and the guard stays
		s.renew()                     // the agent goes on
		time.Sleep(times.Lease)
		s.want(t, false, "read-only", "read-only")
	})
}

func TestServerThatStaysWritableIsKilled(t *testing.T) {
	for name, refuses := range map[string]error{"hangs": nil, "refuses": errors.New("access denied")} {
		t.Run(name, func(t *testing.T) {
			withGuard(t, func(s *stand) {
				s.server.mu.Lock()
				s.server.hangs, s.server.refuses = refuses == nil, refuses
				s.server.mu.Unlock()
				s.renew()
				s.agentDies()
				time.Sleep(times.Lease - times.Kill - fenceTick)
				s.want(t, false)
				time.Sleep(3 * fenceTick)
				s.want(t, true, "killed")
				records := crashes.Dir(s.post.agentDir())
				recorded := records.Record(t.Context(), "", "SIGKILL")
				shown, unread := records.Show(t.Context())
				if err := errors.Join(recorded, unread); err != nil || !strings.Contains(shown.Crashes[0].Exit, "by zero: its agent") {
					t.Errorf("the server's end is %+v: %v", shown.Crashes, err)
				}
			})
		})
	}
}

// TestAgentComesBack while the server is being made read-only: it is not killed.
func TestAgentComesBack(t *testing.T) {
	withGuard(t, func(s *stand) {
		s.server.mu.Lock()
		s.server.hangs = true
		s.server.mu.Unlock()
		s.renew()
		time.Sleep(times.Lease - times.Kill - 5*fenceTick)
		for range 10 {
			s.renew()
			time.Sleep(times.Beat)
		}
		s.want(t, false)
	})
}

// TestGuardThatStoodStill gives the server its time, though the lease is over.
func TestGuardThatStoodStill(t *testing.T) {
	withGuard(t, func(s *stand) {
		s.server.mu.Lock()
		s.server.hangs = true
		s.server.mu.Unlock()
		end := s.now().Add(-time.Minute)
		s.post.Arm(end.Add(-times.Fence), end.Add(-times.Kill))
		time.Sleep(times.Fence - times.Kill - fenceTick)
		s.want(t, false)
		time.Sleep(tick + 3*fenceTick)
		s.want(t, false, "killed")
	})
}

func TestGuardEnds(t *testing.T) {
	t.Run("disarmed", func(t *testing.T) {
		withGuard(t, func(s *stand) {
			s.renew()
			s.post.Disarm()
			s.agentDies()
			time.Sleep(2 * tick)
			s.want(t, true)
		})
	})
	t.Run("replaced", func(t *testing.T) {
		withGuard(t, func(s *stand) {
			s.renew()
			s.post.guard.Store(ownPID + 1)
			time.Sleep(2 * tick)
			s.want(t, true)
		})
	})
	t.Run("powerless", func(t *testing.T) {
		withGuard(t, func(s *stand) {
			s.server.mu.Lock()
			s.server.hangs, s.server.immortal = true, true
			s.server.mu.Unlock()
			s.renew()
			s.agentDies()
			time.Sleep(times.Lease + giveUp)
			s.want(t, true)
		})
	})
}

// R15: the next agent's guard starts at any moment of a fence. A slow server lives, and a hung one is dead in time.
func TestGuardIsReplacedDuringAFence(t *testing.T) {
	for takes, want := range map[time.Duration]string{300 * time.Millisecond: "read-only", time.Hour: "killed"} {
		for away := times.Lease - times.Fence; away < times.Lease; away += 30 * time.Millisecond {
			withGuard(t, func(s *stand) {
				s.server.mu.Lock()
				s.server.takes = takes
				s.server.mu.Unlock()
				s.renew()
				s.agentDies()
				time.Sleep(away)
				next := &watch{post: s.post, db: s.server, log: s.log, now: s.now, self: ownPID + 1, parent: func() int { return initPID }}
				next.run(context.Background())
				<-s.ended
				if did := slices.Compact(s.server.did); !slices.Equal(did, []string{want}) || s.server.at[0] >= times.Lease {
					t.Errorf("replaced after %v: the server was made %v after %v, want %s within the lease", away, did, s.server.at, want)
				}
			})
		}
	}
}

// TestPostponedKill (R43): the server outlives its lease only while the agent lives and watches it.
func TestPostponedKill(t *testing.T) {
	for dies, within := range map[bool]time.Duration{true: 2 * fenceTick, false: time.Second} {
		withGuard(t, func(s *stand) {
			s.server.mu.Lock()
			s.server.hangs = true
			s.server.mu.Unlock()
			s.renew()
			for began := time.Now(); time.Since(began) < 2*giveUp; time.Sleep(times.Beat) {
				s.post.Postpone(s.now().Add(time.Second))
			}
			s.want(t, false)
			if dies {
				s.agentDies()
			}
			time.Sleep(within)
			s.want(t, dies, "killed")
		})
	}
}
