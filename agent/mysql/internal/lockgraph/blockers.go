package lockgraph

import (
	"slices"
	"strings"
)

// NamedWait is the state of a session that waits in GET_LOCK.
const NamedWait = "User lock"

// Blockers returns the lost sessions that a live one waits for, directly or through other waiters. Where the server does
// not name the holder, the suspects count only if none of them is live.
func Blockers(s Snapshot, live, lost func(session uint64) bool) []uint64 {
	g := newGraph(s)
	for _, p := range s.Sessions {
		if p.State == NamedWait {
			g.linkNamed(p)
		}
	}
	ahead := map[uint64][]uint64{}
	var waiters []uint64
	for id, edges := range g.edges {
		// A suspect that waits itself is not the head of the queue.
		unsure := slices.ContainsFunc(edges, func(e edge) bool { return e.Guess && live(e.holder) && g.edges[e.holder] == nil })
		for _, e := range edges {
			if !e.Guess || !unsure {
				ahead[id] = append(ahead[id], e.holder)
			}
		}
		if live(id) {
			waiters = append(waiters, id)
		}
	}
	return slices.DeleteFunc(reach(ahead, waiters), func(id uint64) bool { return !lost(id) })
}

// linkNamed links a waiter in GET_LOCK to the holder, and to the others who wait for that name and may get it first.
func (g *graph) linkNamed(p Session) {
	pending := map[uint64]string{}
	for _, l := range g.Named {
		if l.Pending {
			pending[l.Session] = l.Name
		}
	}
	wants := func(p Session, name string) bool { // MariaDB lists no requests
		return p.State == NamedWait && (pending[p.ID] == name || strings.Contains(p.Statement, "'"+name+"'") || strings.Contains(p.Statement, `"`+name+`"`))
	}
	held := slices.DeleteFunc(slices.Clone(g.Named), func(l Lock) bool { return l.Pending || l.Session == p.ID })
	wanted := slices.DeleteFunc(slices.Clone(held), func(l Lock) bool { return !wants(p, l.Name) })
	if len(wanted) == 0 && pending[p.ID] == "" { // the name is a parameter or an expression
		wanted = held
	}
	for _, l := range wanted {
		claim := Claim{Guess: len(wanted) > 1}
		g.link(p.ID, l.Session, claim)
		for _, other := range g.Sessions {
			if other.ID != p.ID && wants(other, l.Name) {
				g.link(p.ID, other.ID, claim)
			}
		}
	}
}
