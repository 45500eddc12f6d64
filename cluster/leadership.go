package cluster

import (
	"context"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	dutyPause    = time.Second           // pause before the leader's failed duties run again in the same term
	barrierPause = 50 * time.Millisecond // between tries to finish a term's barrier
)

// tenure is the time in which this node leads in one term.
type tenure struct {
	term   uint64
	ctx    context.Context // ends with the leadership of that term, or with the node
	cancel context.CancelFunc
}

// tenures holds the current tenure, nil while another leads.
type tenures struct {
	mu      sync.Mutex
	current *tenure
	changed chan struct{}
	barrier uint64 // the latest term in which all earlier terms' entries are applied
}

// leads returns the term in which this node leads now. Leadership within a term
// has no gaps, because every election raises the term.
func (n *Node) leads() (term uint64, leading bool) {
	for {
		term = n.raft.CurrentTerm()
		if n.raft.State() != raft.Leader {
			return 0, false
		}
		if n.raft.CurrentTerm() == term {
			return term, true
		}
	}
}

// IsLeader reports whether this node believes that it leads. Prove confirms
// that.
func (n *Node) IsLeader() bool {
	_, leading := n.leads()
	return leading
}

// Term is raft's current term.
func (n *Node) Term() uint64 { return n.raft.CurrentTerm() }

// Leader returns the known leader. ID and Address are empty if there is none.
func (n *Node) Leader() api.LeaderHint {
	address, id := n.raft.LeaderWithID()
	hint := api.LeaderHint{ID: string(id), Address: string(address), Term: n.raft.CurrentTerm()}
	if hint.ID == "" {
		hint.Address = ""
	}
	return hint
}

// tenureLoop drains raft's notifications, which raft waits for.
func (n *Node) tenureLoop() {
	var led uint64 // the term of the latest tenure
	for {
		select {
		case leading := <-n.notify:
			term, still := n.leads()
			if leading && still {
				led = term
				ctx, cancel := context.WithCancel(n.ctx)
				n.tenures.set(&tenure{term: term, ctx: ctx, cancel: cancel})
				n.log.Info("leading", "term", term)
				continue
			}
			if _, member := find(n.configuration(), raft.ServerID(n.ID())); member && n.raft.CurrentTerm() == led && !still {
				n.stream.withdraw() // neither removed nor deposed, so it has lost its majority
			}
			if n.tenures.set(nil) {
				n.log.Info("no longer leading", "term", n.raft.CurrentTerm())
			}
		case <-n.raftDown:
			n.tenures.set(nil)
			return
		}
	}
}

// set ends the current tenure, if there is one, and begins t.
func (s *tenures) set(t *tenure) (ended bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ended = s.current != nil; ended {
		s.current.cancel()
	}
	s.current = t
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
	return ended
}

// get returns the current tenure and a channel that closes on the next change.
func (s *tenures) get() (*tenure, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.current, s.changed
}

func (s *tenures) setBarrier(term uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.barrier = max(s.barrier, term)
}

func (s *tenures) barrierDone(term uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.barrier >= term
}

// Lead runs f in each term that this node leads, once all earlier terms are
// applied. f must return when its ctx ends with the leadership; calls never
// overlap. If f returns nil, it is done for the term. If f fails, the node
// transfers leadership, or reruns f after a pause if it cannot. Lead returns
// when ctx or the node ends.
func (n *Node) Lead(ctx context.Context, f func(ctx context.Context, term uint64) error) error {
	for {
		t, changed := n.tenures.get()
		if t != nil {
			n.serve(ctx, t, f)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		case <-n.dead:
			return n.stopped()
		}
	}
}

// serve runs f for one tenure and returns when that is over or ctx is.
func (n *Node) serve(ctx context.Context, t *tenure, f func(ctx context.Context, term uint64) error) {
	tctx, cancel := context.WithCancel(t.ctx)
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	if !n.finishTerm(tctx, t.term) {
		return
	}
	for tctx.Err() == nil {
		err := f(tctx, t.term)
		if err == nil || tctx.Err() != nil {
			return
		}
		n.log.Error("the leader's duties failed, giving leadership away", "term", t.term, "error", err)
		if err := n.transferWithin(tctx, transferTimeout); err != nil && tctx.Err() == nil {
			n.log.Warn("leadership was not given away, trying the duties again", "term", t.term, "error", err)
		}
		wait.Sleep(tctx, dutyPause)
	}
}

// finishTerm waits until all entries of earlier terms are applied.
func (n *Node) finishTerm(ctx context.Context, term uint64) bool {
	for ctx.Err() == nil {
		if n.tenures.barrierDone(term) {
			return true
		}
		if p, err := n.Prove(ctx); err == nil && p.Term == term {
			n.tenures.setBarrier(term)
			return true
		}
		wait.Sleep(ctx, barrierPause)
	}
	return false
}

// endWith makes a future fail when raft stops. raft v1.7.3 never answers a
// future that is committed but not applied at shutdown, because it leaves
// ShutdownCh unset. The types are unexported, hence the reflection. A future
// without that field stays unchanged.
func endWith(f raft.Future, down chan struct{}) {
	v := reflect.ValueOf(f)
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return // it has its error already
	}
	if field := v.Elem().FieldByName("ShutdownCh"); field.IsValid() && field.CanSet() && field.Type() == reflect.TypeFor[chan struct{}]() {
		field.Set(reflect.ValueOf(down))
	}
}

// resolve finds a member by id, name or address.
func (n *Node) resolve(who string) (raft.ServerID, error) {
	for _, m := range n.Members() {
		if m.ID == who || m.Name == who || m.Address == who {
			return raft.ServerID(m.ID), nil
		}
	}
	return "", api.Errorf(api.KeyMissing, "no member %q: name one by id, name or address", who)
}

// observeLoop logs whom this node follows.
func (n *Node) observeLoop(ctx context.Context, observations <-chan raft.Observation) {
	last := ""
	for {
		select {
		case <-ctx.Done():
			return
		case o := <-observations:
			leader, ok := o.Data.(raft.LeaderObservation)
			if !ok || leader.LeaderID == "" {
				continue
			}
			now := fmt.Sprint(leader.LeaderID, " ", n.raft.CurrentTerm())
			if now == last {
				continue
			}
			last = now
			n.metrics.leaderChanges.Inc()
			if string(leader.LeaderID) != n.ID() {
				n.log.Info("following", "leader", leader.LeaderID, "address", leader.LeaderAddr, "term", n.raft.CurrentTerm())
			}
		}
	}
}
