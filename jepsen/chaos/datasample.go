package chaos

import (
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/jepsen/check"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	lookEvery   = 40 * time.Millisecond
	lookTimeout = 300 * time.Millisecond
	// guardGrace is how long an agent must run undisturbed before its server's read_only counts. An agent fences within one lease.
	guardGrace = 3 * time.Second
)

// sampler polls which servers are writable (looks), and each process's stamps and configuration (sights).
type sampler struct {
	data   *Data
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu     sync.Mutex
	looks  []check.DBLook
	sights []check.Sight
	latest map[string]string     // last sight by process and subject
	unfit  map[int]time.Duration // run time until which a host's agent is excused
}

func (d *Data) startSampler(ctx context.Context) *sampler {
	ctx, cancel := context.WithCancel(ctx)
	s := &sampler{data: d, cancel: cancel, unfit: map[int]time.Duration{}, latest: map[string]string{}}
	s.wg.Go(func() { s.sightings(ctx) })
	for i, h := range d.Hosts {
		s.wg.Go(func() {
			for ctx.Err() == nil {
				s.look(ctx, i, h)
				wait(ctx, lookEvery)
			}
		})
	}
	return s
}

// stop ends the sampler and returns the read_only samples.
func (s *sampler) stop() []check.DBLook {
	s.cancel()
	s.wg.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.looks
}

// look samples read_only over the Unix socket, which no partition cuts.
func (s *sampler) look(ctx context.Context, i int, h *DBHost) {
	if !h.Running() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	l := check.DBLook{Server: h.Name(), Asked: s.data.run.Timeline.Since()}
	fenced, err := isFenced(ctx, h.Instance, !s.data.plan.MayLose)
	if err != nil {
		return // dead or paused; the history still shows any acknowledged write
	}
	l.Answered, l.ReadOnly = s.data.run.Timeline.Since(), fenced
	s.mu.Lock()
	defer s.mu.Unlock()
	l.Guarded = h.Agent.Running() && l.Asked > s.unfit[i]
	s.looks = append(s.looks, l)
}

// isFenced reports whether read_only is on, or is pending under the conditions of R43.
func isFenced(ctx context.Context, server *testkit.Instance, lossless bool) (bool, error) {
	const readOnlyQuery = "SELECT @@global.read_only"
	if readOnly, err := server.Value(ctx, readOnlyQuery); readOnly != "0" || err != nil { // PROCESSLIST costs several times as much
		return true, err
	}
	pending, err := server.Value(ctx, `SELECT COUNT(*) FROM information_schema.PROCESSLIST
		WHERE INFO LIKE 'SET GLOBAL %read_only=1%' AND STATE LIKE 'Waiting for % lock'`)
	if err != nil {
		return false, err
	}
	if lossless && pending != "0" {
		if waits, err := commitsNeedReplica(ctx, server); waits || err != nil {
			return waits, err
		}
	}
	readOnly, err := server.Value(ctx, readOnlyQuery) // again, because the pending statement may just have ended
	return readOnly != "0", err
}

// commitsNeedReplica reports whether the server confirms no commit alone, for longer than any run.
func commitsNeedReplica(ctx context.Context, server *testkit.Instance) (bool, error) {
	set, err := server.Value(ctx, server.SQL(`SELECT @@rpl_semi_sync_master_enabled AND @@rpl_semi_sync_master_wait_no_slave
		AND @@rpl_semi_sync_master_wait_point = 'AFTER_SYNC' AND @@rpl_semi_sync_master_timeout >= 24 * 3600 * 1000`))
	if err != nil {
		return false, err
	}
	status, err := server.Row(ctx, server.SQL("SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_master_status'"))
	return set == "1" && status["Value"] == "ON", err
}

// excuse exempts host i from the read_only check for guardGrace. Call it when the agent stops and again when the agent returns.
func (s *sampler) excuse(i int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unfit[i] = s.data.run.Timeline.Since() + guardGrace
}

// excuseFor is excuse for a fault of a known length.
func (s *sampler) excuseFor(i int, d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unfit[i] = max(s.unfit[i], s.data.run.Timeline.Since()+d+guardGrace)
}
