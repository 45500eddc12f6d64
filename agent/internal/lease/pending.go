package lease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wait"
)

// This file decides whether a primary whose read_only=1 is pending may outlive its lease (R43).

const (
	lookEvery = 100 * time.Millisecond
	// lookCounts is how long a look stands while later ones get no answer. A returning replica can block the server for seconds.
	lookCounts = 5 * time.Second
	// guardPatience is how long the guard trusts the agent's last decision.
	guardPatience = time.Second
	// longestWait bounds the whole wait. longestStatement bounds a time in which no commit waits for a replica: the replicas
	// may then still hear the server, and only its death lets the keepers replace it.
	longestWait      = 10 * time.Minute
	longestStatement = 15 * time.Second
)

// Witness is the agent's knowledge of a server that is being fenced.
type Witness interface {
	// Known does no I/O.
	Known() (Look, error)
	// Pending reports whether the statement waits in the server, so that no new write begins.
	Pending(ctx context.Context) (bool, error)
}

// Look is what decides whether a fence may stay pending.
type Look struct {
	Address  string        // of the server
	Stalled  bool          // its disk or its agent's stands still, which the heartbeats report
	Age      time.Duration // of SemiSync
	SemiSync mysql.SemiSync
	Stranger bool      // a server outside the semi-sync set may acknowledge
	Grant    api.Grant // the last one
	Newest   api.Stamp // of any grant, order or other agent
}

// unsafe says why the server could confirm a commit that a failover misses, or why it will not be the primary again.
func (k Look) unsafe() error {
	sound, why := k.SemiSync.Sound()
	switch {
	case k.Grant.Policy != api.PolicyLossless:
		return errors.New("the group's policy is not lossless")
	case k.Grant.Degraded:
		return errors.New("its commits wait for no replica")
	case !k.SemiSync.SourceEnabled || !k.SemiSync.SourceActive:
		return errors.New("semi-sync is off")
	case !sound:
		return errors.New(why)
	case k.Stranger:
		return errors.New("a server outside the semi-sync set may acknowledge its commits")
	case k.replaced():
		return errors.New("it has lost the primary's role")
	}
	return nil
}

// replaced reports whether the role is gone for good. A switch that has not committed may give it back (R52).
func (k Look) replaced() bool {
	g := k.Grant
	committed := k.Newest.Generation > g.Stamp.Generation && k.Newest.Step == api.StepPromoting
	withheld := !g.Open && !rolestate.InSwitch(g.Stamp.Step)
	return g.Primary.Address != k.Address || committed || withheld || k.Newest.Epoch > g.Stamp.Epoch || !g.Site.Writes()
}

// CommitsWait reports whether the server confirms no commit without a semi-sync replica, and may keep its role. w may be nil.
func CommitsWait(w Witness) bool {
	if w == nil {
		return false
	}
	known, err := w.Known()
	return err == nil && known.unsafe() == nil
}

// pendingFence follows the statement of one fence.
type pendingFence struct {
	began clock.Instant

	mu      sync.Mutex
	seen    clock.Instant // when the statement was last seen pending; 0: not since it was sent
	certain bool          // seen is from the server, and not assumed after a pause
	waited  clock.Instant // when a commit last waited for a replica, or began
	failed  clock.Instant // when the statement last failed
	unsafe  error         // by the last look
	unknown error         // why the last look failed
}

// watch looks at the server until ctx ends. Most fences end before the first query.
// paused means that the fence began late. A host that resumes is slow to answer, and waiting is no worse
// than a longer pause, so the statement then counts as seen.
func (p *pendingFence) watch(ctx context.Context, w Witness, paused bool) {
	known, err := w.Known()
	p.judge(known, err)
	if paused && err == nil {
		p.assume()
	}
	var meanwhile sync.WaitGroup
	defer meanwhile.Wait()
	meanwhile.Go(func() { // a query that hangs must not hide a commit
		for wait.Sleep(ctx, lookEvery) {
			known, err := w.Known()
			p.judge(known, err)
		}
	})
	for pause := fenceRetry; wait.Sleep(ctx, pause); pause = lookEvery {
		asked := clock.Now()
		pending, unknown := w.Pending(ctx)
		known, err := w.Known()
		p.judge(known, err)
		p.note(asked, known, pending, errors.Join(unknown, err))
	}
}

func (p *pendingFence) judge(known Look, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.unsafe = cmp.Or(err, known.unsafe())
	if !known.Stalled {
		return
	}
	// Looks and commits may hang on that disk too. A statement that was seen waiting blocks new writes until it returns.
	p.waited = clock.Now()
	if p.certain {
		p.seen = clock.Now()
	}
}

func (p *pendingFence) note(asked clock.Instant, known Look, pending bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.unknown = err
	if err != nil {
		return
	}
	if pending && asked > p.failed { // a statement that is not pending may just have succeeded
		p.seen = max(p.seen, asked.Add(-known.Age))
		p.certain = true
	}
	if known.SemiSync.WaitSessions > 0 {
		p.waited = asked
	}
}

// assume counts the statement as seen at its start, unless it has failed.
func (p *pendingFence) assume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failed == 0 {
		p.seen = p.began
	}
}

// lapsed notes that the statement has failed.
func (p *pendingFence) lapsed() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.seen, p.certain, p.failed = 0, false, clock.Now()
}

// mustEnd says why the server may not outlive its lease, or returns nil.
func (p *pendingFence) mustEnd() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	unseen := p.seen == 0 || clock.Since(p.seen) > lookCounts
	switch {
	case p.unsafe != nil:
		return p.unsafe
	case unseen && p.unknown != nil:
		return fmt.Errorf("its state is unknown: %w", p.unknown)
	case unseen:
		return errors.New("no pending read_only=1 is known to block new writes")
	case clock.Since(p.waited) > longestStatement:
		return fmt.Errorf("a statement has blocked read_only=1 for %v", longestStatement)
	case clock.Since(p.began) > longestWait:
		return fmt.Errorf("its commits have waited for a replica for %v", longestWait)
	}
	return nil
}

// postponeKill keeps the guard from killing the server for now (R43), or says why the kill stays due.
func (l *Lease) postponeKill(p *pendingFence) error {
	err := p.mustEnd()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil && l.post != nil {
		l.post.Postpone(clock.Now().Add(guardPatience))
	}
	l.postponed = err == nil
	return err
}

// killPostponed reports whether the server lives only because this agent watches its pending fence.
func (l *Lease) killPostponed() bool {
	due, _ := l.fenceDue()
	l.mu.Lock()
	defer l.mu.Unlock()
	return due && l.postponed
}
