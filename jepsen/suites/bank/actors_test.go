package bank

import (
	"errors"
	"fmt"
	"slices"
	"sync"
)

// state is where a fault finds an actor. The package comment describes each.
type state string

const (
	open      state = "open"
	landed    state = "landed"
	unsent    state = "unsent"
	overtaken state = "overtaken"
	skipped   state = "skipped"
	leaving   state = "leaving"
)

var errLeft = errors.New("the teller has disconnected")

// actor is a teller that the test stops in one state.
type actor struct {
	*teller
	state state
	kind  kind
	rival *teller // of an overtaken actor

	resume func()
	result func() op // waits for the operation's end
}

func (s *site) cast() {
	for _, role := range []struct {
		state state
		kinds []kind
	}{
		{landed, []kind{transfer, note, stamp, visit}}, {unsent, []kind{transfer, note, visit}}, {open, []kind{transfer, audit}},
		{overtaken, []kind{audit}}, {skipped, []kind{transfer}}, {leaving, []kind{transfer}},
	} {
		for _, k := range role.kinds {
			a := &actor{teller: s.newTeller(s.newBranch(fmt.Sprint(role.state, "_", k))), state: role.state, kind: k}
			if a.state == overtaken {
				a.rival = s.newTeller(a.branch)
			}
			s.actors = append(s.actors, a)
		}
	}
}

// in returns the actors of some states.
func (s *site) in(states ...state) []*actor {
	return slices.DeleteFunc(slices.Clone(s.actors), func(a *actor) bool { return !slices.Contains(states, a.state) })
}

func (s *site) resume(states ...state) {
	for _, a := range s.in(states...) {
		a.resume()
	}
}

// confirm runs an operation that no fault disturbs.
func (s *site) confirm(t *teller, k kind) {
	s.Helper()
	if o := t.do(s.Context(), k, func(point) error { return nil }); o.err != nil {
		s.Fatalf("%s: %s without a fault: %v", t.branch.name, k, o.err)
	}
}

// place begins an actor's operation, and returns when it has stopped. The actor changes its protocol in each round.
func (s *site) place(a *actor) {
	a.prepared = !a.prepared
	clear(a.statements)
	s.confirm(a.teller, transfer) // gives all servers the same next id
	if a.state == skipped {
		s.confirm(a.teller, cancelled) // uses up an id on the primary alone
	}
	stop := midway
	if a.state == landed || a.state == unsent {
		stop = beforeCommit
	}
	stopped, resumed, ended := make(chan struct{}), make(chan struct{}), make(chan struct{})
	var result op
	a.resume, a.result = sync.OnceFunc(func() { close(resumed) }), func() op { <-ended; return result }
	go func() {
		defer close(ended)
		result = a.do(s.Context(), a.kind, func(p point) error {
			if p != stop {
				return nil
			}
			close(stopped)
			<-resumed
			if a.state == leaving {
				return errLeft
			}
			return nil
		})
	}()
	s.Cleanup(func() { a.resume(); <-ended })
	select {
	case <-stopped:
	case <-ended:
		s.Fatalf("%s failed before the fault: %v", a.branch.name, result.err)
	}
	if a.rival != nil {
		s.confirm(a.rival, transfer)
	}
}

// loseAnswers lets the landed actors commit, and leaves the proxies cut off from the primary before they have the OK.
// It holds back the replicas' acknowledgements first, because a proxy may need several round trips to get to the commit.
func (s *site) loseAnswers() {
	var committed []string // queries that have a row once a commit is visible, and thus acknowledged
	for _, a := range s.in(landed) {
		sum := fmt.Sprintf("(SELECT COUNT(*) FROM %[1]s.ledger) + (SELECT COUNT(*) FROM %[1]s.entries) + (SELECT SUM(visits) FROM %[1]s.accounts)", a.branch.name)
		before, err := s.Servers[s.primary].Value(s.Context(), "SELECT "+sum)
		s.must(err)
		committed = append(committed, "SELECT 1 FROM DUAL WHERE "+sum+" > "+before)
	}
	s.cutOff(firstServer, firstServer+len(s.Servers))
	s.resume(landed)
	for _, a := range s.in(landed) {
		s.awaitRow("the commit of "+a.branch.name+" to wait", "SELECT 1 FROM information_schema.PROCESSLIST WHERE DB = ? AND "+
			"(INFO LIKE 'COMMIT%' OR STATE LIKE '%commit' OR STATE LIKE '%semi-sync%')", a.branch.name)
	}
	s.cutOff(keepers, firstServer)
	s.resume(unsent)
	for _, query := range committed {
		s.awaitRow("an acknowledged commit", query)
	}
}
