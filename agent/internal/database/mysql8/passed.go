package mysql8

import (
	"context"
	"errors"
	"strings"
	"sync"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/gtid"
)

// passed finds the transactions that the applier has left behind, and that gtid_executed lacks. RESET BINARY LOGS AND GTIDS
// causes that: the replica goes on without an error or a lag, but a failover would wait for those transactions in vain.
type passed struct {
	mu                 sync.Mutex
	received, executed gtid.Set // at the last look
	found              gtid.Set
}

// count looks at the server. inOrder means that the applier commits in the order of the relay log.
func (p *passed) count(ctx context.Context, c *core.Session, inOrder bool) (uint64, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r, err := readRelay(ctx, c)
	if errors.Is(err, core.ErrNotReplica) {
		r, err = relay{Replication: &core.Replication{}}, nil
	}
	if err != nil {
		return 0, err
	}
	return p.judge(r, inOrder).Count(), nil
}

// judge returns the retrieved transactions that gtid_executed lacks for good. Lag cannot explain them if the applier has
// reached the end of the relay log, or has committed a transaction that arrived later.
func (p *passed) judge(r relay, inOrder bool) gtid.Set {
	atEnd := r.SourceFile != "" && r.RelaySourceFile == r.SourceFile && r.ExecSourcePos == r.ReadSourcePos &&
		strings.Contains(r.SQLState, "has read all relay log")
	retrieved, _ := parseSet(r.Retrieved) // parsed before
	switch later := retrieved.Minus(p.received); {
	case atEnd:
		p.found = retrieved
	case inOrder && !later.Intersect(r.executed).Empty():
		p.found = p.found.Union(p.received.Minus(p.executed))
	}
	p.found = p.found.Intersect(retrieved).Minus(r.executed)
	p.received, p.executed = r.received, r.executed
	return p.found
}
