package lockgraph

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// Queue is a session that waits for no lock, and those that wait for it.
type Queue struct {
	Holder  uint64
	Unknown bool // the server shows no holder, and Holder is the first waiter
	Claim
	Waiters []uint64 // also those behind another waiter
}

// Claim is the lock over which one session waits for another.
type Claim struct {
	Kind     string // a Lock constant of package api
	Object   Object // zero: unknown
	Guess    bool
	Explicit bool // the lock may outlast the holder's transaction, as that of LOCK TABLES does
}

// edge leads from a waiter to a session in its way.
type edge struct {
	holder uint64
	Claim
}

type graph struct {
	Snapshot
	sessions map[uint64]Session
	granted  map[Object][]Lock
	locksOf  map[uint64][]Lock
	ahead    map[Object][]Lock // the requests that a granted lock blocks, behind which weaker ones queue
	edges    map[uint64][]edge // by waiter
}

// Queues returns a snapshot's queues, the longest first.
func Queues(s Snapshot) []Queue { return newGraph(s).queues() }

func newGraph(s Snapshot) *graph {
	g := &graph{
		Snapshot: s, sessions: map[uint64]Session{}, granted: map[Object][]Lock{}, locksOf: map[uint64][]Lock{},
		ahead: map[Object][]Lock{}, edges: map[uint64][]edge{},
	}
	for _, p := range s.Sessions {
		g.sessions[p.ID] = p
	}
	for _, l := range s.Metadata {
		g.locksOf[l.Session] = append(g.locksOf[l.Session], l)
		if !l.Pending {
			g.granted[l.Object] = append(g.granted[l.Object], l)
		}
	}
	g.inferUpgrades()
	g.linkRows()
	g.linkMetadata()
	for _, p := range s.Sessions {
		switch {
		case p.Waits == api.LockTable:
			g.linkTable(p)
		case p.Waits == api.LockMetadata && len(s.Metadata) == 0:
			g.linkTransactions(p)
		}
	}
	return g
}

func (g *graph) link(waiter, holder uint64, c Claim) {
	g.edges[waiter] = append(g.edges[waiter], edge{holder, c})
}

// commonTables returns the tables that two sessions both use.
func (g *graph) commonTables(a, b uint64) (tables []Object) {
	for _, l := range g.locksOf[a] {
		common := l.isTable() && slices.ContainsFunc(g.locksOf[b], func(other Lock) bool { return other.Object == l.Object })
		if common && !slices.Contains(tables, l.Object) {
			tables = append(tables, l.Object)
		}
	}
	return tables
}

func only(objects []Object) Object {
	if len(objects) != 1 {
		return Object{}
	}
	return objects[0]
}

// linkRows takes the table from the metadata locks, because MySQL's list of row locks can have millions of rows.
func (g *graph) linkRows() {
	for _, w := range g.RowWaits {
		holders := slices.DeleteFunc(slices.Clone(w.Holders), func(id uint64) bool {
			elsewhere := len(w.Holders) > 1 && len(g.Metadata) > 0 && g.commonTables(w.Waiter, id) == nil
			return id == w.Waiter || elsewhere
		})
		for _, id := range holders {
			g.link(w.Waiter, id, Claim{Kind: api.LockRow, Object: only(g.commonTables(w.Waiter, id)), Guess: len(holders) > 1})
		}
	}
}

// linkMetadata tries the best evidence for all waiters first, because the later steps need the requests that it has found.
func (g *graph) linkMetadata() {
	for _, unnamed := range []bool{false, true} {
		requests := map[uint64][]Lock{}
		for _, p := range g.Sessions {
			if g.edges[p.ID] == nil && (p.Waits == api.LockMetadata || p.Waits == api.LockGlobal) {
				requests[p.ID] = g.requests(p, unnamed)
			}
		}
		for id, list := range requests {
			for _, r := range g.linkRequests(id, list, g.granted, unnamed) {
				g.ahead[r.Object] = append(g.ahead[r.Object], r)
			}
		}
		for id, list := range requests {
			if g.edges[id] == nil {
				g.linkRequests(id, list, g.ahead, unnamed)
			}
		}
	}
}

// maxRequests bounds what one waiter may be suspected of asking for.
const maxRequests = 200

// requests returns what a waiter may have asked for. With unnamed, that includes what its statement reaches through a
// view, a trigger or a foreign key.
func (g *graph) requests(p Session, unnamed bool) (list []Lock) {
	own := g.locksOf[p.ID]
	if i := slices.IndexFunc(own, func(l Lock) bool { return l.Pending }); i >= 0 {
		return own[i : i+1]
	}
	statement := wordsOf(p.Statement)
	awaited := strings.TrimPrefix(p.State, "Waiting for ")
	for o := range g.granted {
		if len(list) == maxRequests {
			break
		}
		if !strings.EqualFold(awaited, o.Type) || !unnamed && !statement.name(o, p.Database) {
			continue
		}
		holds := func(modes ...string) bool {
			return slices.ContainsFunc(own, func(l Lock) bool { return l.Object == o && slices.Contains(modes, l.Mode) })
		}
		switch mode := statement.mode(o); {
		case holds(upgradable, noWrite, noReadWrite):
			list = append(list, Lock{Session: p.ID, Object: o, Mode: exclusive})
		case !holds(mode) || mode == intention:
			list = append(list, Lock{Session: p.ID, Object: o, Mode: mode})
		}
	}
	return list
}

// linkRequests links a waiter to the locks that conflict with its requests, and returns the requests that are blocked.
// A session waits for one object at a time, so several are a guess.
func (g *graph) linkRequests(waiter uint64, requests []Lock, locks map[Object][]Lock, unnamed bool) (blocked []Lock) {
	blocks := func(l, r Lock) bool { return l.Session != waiter && conflict(l.Mode, r.Mode) }
	for _, r := range requests {
		if slices.ContainsFunc(locks[r.Object], func(l Lock) bool { return blocks(l, r) }) {
			blocked = append(blocked, r)
		}
	}
	for _, r := range blocked {
		guess := len(blocked) > 1 || unnamed && conflict(r.Mode, write) // such a mode conflicts with any table's ordinary users
		for _, l := range locks[r.Object] {
			if blocks(l, r) {
				g.link(waiter, l.Session, Claim{Kind: g.sessions[waiter].Waits, Object: r.Object, Guess: guess, Explicit: excludes[l.Mode] != nil})
			}
		}
	}
	return blocked
}

// linkTable suspects the other users of the waiter's tables. FLUSH TABLES has no tables, and waits for older statements.
func (g *graph) linkTable(p Session) {
	hasTables := slices.ContainsFunc(g.locksOf[p.ID], Lock.isTable)
	suspects := slices.DeleteFunc(slices.Clone(g.Sessions), func(other Session) bool {
		switch {
		case other.Waits == api.LockTable:
			return true
		case hasTables:
			return g.commonTables(p.ID, other.ID) == nil
		}
		return other.Statement == "" || other.Age < p.Age
	})
	for _, other := range suspects {
		guess := len(suspects) > 1 || !hasTables
		g.link(p.ID, other.ID, Claim{Kind: api.LockTable, Object: only(g.commonTables(p.ID, other.ID)), Guess: guess, Explicit: !guess})
	}
}

// linkTransactions suspects every open transaction, on a server that lists no metadata locks.
func (g *graph) linkTransactions(p Session) {
	for _, other := range g.Sessions {
		if other.InTransaction && other.Waits == "" {
			g.link(p.ID, other.ID, Claim{Kind: p.Waits, Guess: true})
		}
	}
}

func (g *graph) queues() (list []Queue) {
	behind, claims := map[uint64][]uint64{}, map[uint64]Claim{}
	var unexplained []uint64
	for _, id := range slices.Sorted(maps.Keys(g.sessions)) {
		for _, e := range g.edges[id] {
			behind[e.holder] = append(behind[e.holder], id)
			if c, known := claims[e.holder]; !known || c.Guess && !e.Guess {
				claims[e.holder] = e.Claim
			}
		}
		// InnoDB names every holder, so a wait for a row without one has just ended.
		if waits := g.sessions[id].Waits; waits != "" && waits != api.LockRow && g.edges[id] == nil {
			unexplained = append(unexplained, id)
		}
	}
	for id, claim := range claims {
		if p, present := g.sessions[id]; present && p.Waits == "" {
			list = append(list, Queue{Holder: id, Claim: claim, Waiters: reach(behind, behind[id])})
		}
	}
	if unexplained != nil {
		first := g.sessions[unexplained[0]]
		list = append(list, Queue{Holder: first.ID, Unknown: true, Claim: Claim{Kind: first.Waits}, Waiters: reach(behind, unexplained)})
	}
	slices.SortFunc(list, func(a, b Queue) int {
		return cmp.Or(cmp.Compare(len(b.Waiters), len(a.Waiters)), cmp.Compare(a.Holder, b.Holder))
	})
	return list
}

// reach returns the first sessions and all that are behind them.
func reach(behind map[uint64][]uint64, first []uint64) []uint64 {
	seen := map[uint64]bool{}
	for next := slices.Clone(first); len(next) > 0; next = next[1:] {
		if !seen[next[0]] {
			seen[next[0]] = true
			next = append(next, behind[next[0]]...)
		}
	}
	return slices.Sorted(maps.Keys(seen))
}
