package envtest

import (
	"bytes"
	"context"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Term is the term in which a Store applies its entries.
const Term = 7

// Servers are the datasources of the host group orders, in cluster shop. The first is the primary.
var Servers = []string{"10.0.0.1:3306", "10.0.0.2:3306", "10.0.0.3:3306"}

// Store applies each proposal at once, to a real state machine.
type Store struct {
	feature.Store // nil: a component that calls another method fails its test
	// Prove, if set, runs in each proof of leadership, and may fail it.
	Prove func() error

	t       testing.TB
	mu      sync.Mutex
	machine *fsm.Machine
	changed chan struct{} // closed by the next proposal; nil: nobody waits
}

// New returns a leader's environment whose state has version 1.0.0 of cluster shop.
func New(t testing.TB) (*feature.Env, *Store) {
	t.Helper()
	s := &Store{t: t, machine: fsm.New()}
	s.Must(&fsm.PublishConfig{Cluster: "shop", ConfigID: "1.0.0", Content: []byte("text"), Groups: []fsm.GroupSpec{{Name: "orders", Datasources: Servers}}})
	return &feature.Env{
		Store: s, Log: hclog.NewNullLogger(), Now: time.Now,
		Name: func() string { return "k1" }, Members: func() []api.Member { return nil }, Leads: func() error { return nil },
	}, s
}

// Must applies a command that the state machine must accept.
func (s *Store) Must(c fsm.Command) {
	s.t.Helper()
	if _, err := feature.Refused(s.ProposeInTerm(s.t.Context(), Term, fsm.Header{}, c)); err != nil {
		s.t.Fatalf("%T: %v", c, err)
	}
}

// Suspend makes the state that of restored keepers.
func (s *Store) Suspend() {
	s.t.Helper()
	var saved bytes.Buffer
	state, err := fsm.Suspend(s.State())
	if err == nil {
		_, err = state.WriteTo(&saved)
	}
	if err == nil {
		err = s.machine.Restore(&saved)
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

// Propose implements feature.Store.
func (s *Store) Propose(_ context.Context, h fsm.Header, c fsm.Command) (fsm.Result, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h.Time = time.Now().UnixNano()
	entry, err := fsm.Encode(h, c)
	if err != nil {
		return fsm.Result{}, err
	}
	if s.changed != nil {
		defer close(s.changed)
		s.changed = nil
	}
	return s.machine.Apply(s.State().Index()+1, Term, entry)
}

// ProposeInTerm implements feature.Store.
func (s *Store) ProposeInTerm(ctx context.Context, term uint64, h fsm.Header, c fsm.Command) (fsm.Result, error) {
	h.Term = term
	return s.Propose(ctx, h, c)
}

// Linearizable implements feature.Store.
func (s *Store) Linearizable(context.Context) (*fsm.State, error) {
	if s.Prove != nil {
		if err := s.Prove(); err != nil {
			return nil, err
		}
	}
	return s.State(), nil
}

// State implements feature.Store.
func (s *Store) State() *fsm.State { return s.machine.State() }

// Changed implements feature.Store.
func (s *Store) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.changed
}
