package transport

import (
	"encoding/json"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// guide chooses the address to ask next: the leader of the highest known term,
// or each endpoint in turn. It never relies on hints alone, so a wrong hint
// costs only time.
type guide struct {
	endpoints []string
	members   func() []string // may be nil
	greyTime  time.Duration

	mu     sync.Mutex
	next   int // endpoint to try when no leader is known
	leader api.LeaderHint
	grey   map[string]time.Time // until when an address counts as unreachable
}

func newGuide(endpoints []string, greyTime time.Duration) *guide {
	// A random start spreads the first calls of many clients.
	return &guide{endpoints: endpoints, greyTime: greyTime, next: rand.IntN(len(endpoints)), grey: make(map[string]time.Time)}
}

// pick returns the known leader, or otherwise the next endpoint. Grey addresses
// are a last resort.
func (g *guide) pick(now time.Time) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.leader.Address != "" && !g.isGrey(g.leader.Address, now) {
		return g.leader.Address
	}
	best := ""
	down := 0
	for _, e := range g.endpoints {
		if g.isGrey(e, now) {
			down++
		}
	}
	all := g.addresses(2*down > len(g.endpoints))
	for range all {
		e := all[g.next%len(all)]
		g.next = (g.next + 1) % len(all)
		if !g.isGrey(e, now) {
			return e
		}
		if best == "" || g.grey[e].Before(g.grey[best]) {
			best = e
		}
	}
	return best
}

// addresses returns the endpoints, and then the other members. As many endpoints as members, with no address in common, are
// probably the same keepers under other names.
// The members' own addresses may then be out of reach, so they count only when most endpoints have failed.
func (g *guide) addresses(failed bool) []string {
	all := slices.Clip(g.endpoints)
	if g.members == nil {
		return all
	}
	if members := g.members(); failed || len(members) > len(all) || slices.ContainsFunc(all, func(e string) bool { return slices.Contains(members, e) }) {
		for _, m := range members {
			if !slices.Contains(all, m) {
				all = append(all, m)
			}
		}
	}
	return all
}

func (g *guide) isGrey(address string, now time.Time) bool {
	until, ok := g.grey[address]
	return ok && now.Before(until)
}

// follow takes a follower's hint and returns the address to ask instead. ok is
// false if the hint is empty, has an outdated term, or names the sender or a
// grey address.
func (g *guide) follow(from string, hint api.LeaderHint, now time.Time) (address string, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.leader.Address == from {
		g.leader.Address = ""
	}
	if hint.Address == "" || hint.Address == from || hint.Term < g.leader.Term {
		return "", false
	}
	g.leader = hint
	return hint.Address, !g.isGrey(hint.Address, now)
}

// answered notes that address did not refuse a request meant for the leader.
func (g *guide) answered(address string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.grey, address)
	if g.leader.Address == "" {
		g.leader.Address, g.leader.ID = address, ""
	}
}

// leads records a keeper's claim to be the leader. An older term is accepted
// while no leader is known, because a restored group restarts from a lower
// term. The guide keeps the highest term, so that it follows no hint to an
// older leader.
func (g *guide) leads(address string, hint api.LeaderHint) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.grey, address)
	switch {
	case hint.Term >= g.leader.Term:
		g.leader = api.LeaderHint{ID: hint.ID, Address: address, Term: hint.Term}
	case g.leader.Address == "":
		g.leader.ID, g.leader.Address = hint.ID, address
	}
}

// denied notes that address does not lead now, or was lost.
func (g *guide) denied(address string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.leader.Address == address {
		g.leader.Address = ""
	}
}

// unreachable puts address on the grey list.
func (g *guide) unreachable(address string, now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for a, until := range g.grey {
		if !now.Before(until) {
			delete(g.grey, a)
		}
	}
	g.grey[address] = now.Add(g.greyTime)
	if g.leader.Address == address {
		g.leader.Address = ""
	}
}

// known is the leader, with an empty address when it is not known.
func (g *guide) known() api.LeaderHint {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.leader
}

// hintOf is the leader that a NotLeader answer names; zero if it names none.
func hintOf(err error) api.LeaderHint {
	var hint api.LeaderHint
	if e, ok := errors.AsType[*api.Error](err); ok && e.Code == api.NotLeader {
		if json.Unmarshal([]byte(e.Data), &hint) != nil {
			return api.LeaderHint{} // as good as no hint
		}
	}
	return hint
}
