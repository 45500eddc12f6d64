package route

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

const (
	// maxAge ends the reuse of a connection, which keeps the privileges and the server's defaults of its login.
	maxAge = time.Minute
	// SharedLogin is how much older than a pooled session its connection may be. A REVOKE holds for clients that log in that
	// much later, and short sessions cost each connection one login in that time.
	SharedLogin = time.Second
	// maxSpare is the number of unused connections to one server above which a new connection replaces one.
	maxSpare = 32
	// refusalPause is how long a refused login is not tried again.
	refusalPause = time.Second
	// maxStatements bounds the prepared statements of one connection.
	maxStatements = 64
)

// Key stands for an account and all settings of a session. Only plain reads run on a connection, so it stays as it was
// set up, and sessions with equal Keys can share it.
type Key any

// Budget bounds the connections of all ConnPools.
type Budget struct {
	Max  int64
	open atomic.Int64
}

// Conn is a connection to a replica.
type Conn struct {
	*backend.Conn

	// Snapshot is when the open transaction took its snapshot; 0: there is none.
	Snapshot lease.Instant

	isolation string        // of the session; "": not asked yet
	granted   lease.Instant // at the login, the replica had applied every GRANT and REVOKE from before this moment
	key       Key
	idleSince lease.Instant
	ids       map[string]uint32 // of the prepared statements, by the key of StatementFor
	lastID    uint32
}

func isolationQuery(mariaDB bool) string {
	return "SELECT CAST(@@session." + IsolationVariable(mariaDB) + " AS BINARY) LIMIT 1"
}

// ReadsUncommitted reports whether the session's settings or init_connect have given the connection that level.
func (c *Conn) ReadsUncommitted() (bool, error) {
	if c.isolation == "" {
		row, err := c.QueryRow(isolationQuery(c.MariaDB), 1, questionTimeout)
		if err != nil {
			return false, err
		}
		c.isolation = string(row[0])
	}
	return c.isolation == ReadUncommitted, nil
}

// StatementID returns the id under which the connection keeps a prepared text. It may close another statement.
func (c *Conn) StatementID(text []byte) uint32 {
	if id, ok := c.ids[string(text)]; ok {
		return id
	}
	if c.ids == nil {
		c.ids = map[string]uint32{}
	}
	for other, id := range c.ids {
		if len(c.ids) < maxStatements {
			break
		}
		c.Forget(id)
		delete(c.ids, other)
	}
	c.lastID++
	c.ids[string(text)] = c.lastID
	return c.lastID
}

// ConnPool keeps a host group's connections to replicas between reads.
type ConnPool struct {
	budget *Budget

	mu      sync.Mutex
	servers map[string]*serverConns
	closed  bool
}

// serverConns holds the connections to one server.
type serverConns struct {
	spare   []*Conn // the last used last
	open    int
	refused map[Key]lease.Instant
}

// Order describes the connection that a read needs.
type Order struct {
	Address string
	Key     Key
	Since   lease.Instant // the connection must have logged in after this moment
	Granted lease.Instant // that login must have followed every GRANT and REVOKE from before this moment
	Limit   int           // of connections to the server
	// Open logs in and sets the connection up.
	Open func(*FirstQuestions) (*backend.Conn, Reason)

	more    func(*backend.Batch) // adds to the FirstQuestions; may be nil
	overlap bool                 // the greeting and TLS do not wait for the replica to catch up
}

// Take returns an unused connection, or opens one. It never waits for another read. The caller must call Put or Drop.
//
// A login first waits for caughtUp, which returns once the replica has reached a position of the primary. A connection keeps
// the global and database privileges of its login, so an earlier login would escape a REVOKE that the replica applies next.
func (p *ConnPool) Take(o Order, caughtUp func() (Choice, Reason)) (*Conn, Reason) {
	for {
		c, replaced, why := p.take(o)
		switch {
		case why != None:
			return nil, why
		case c == nil:
			if replaced != nil {
				replaced.Leave()
			}
			return p.open(o, caughtUp)
		case link.Quiet(c.Net):
			return c, None
		}
		p.Drop(c)
	}
}

// hasSpare reports whether Take would now find a connection.
func (p *ConnPool) hasSpare(o Order) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	r, since := p.servers[o.Address], o.oldest()
	return r != nil && slices.ContainsFunc(r.spare, func(c *Conn) bool { return c.key == o.Key && o.recent(c, since) })
}

// oldest returns the earliest login that serves.
func (o Order) oldest() lease.Instant { return max(o.Since, lease.Now().Add(-maxAge)) }

// recent reports whether a connection's login is late enough. since is oldest.
func (o Order) recent(c *Conn, since lease.Instant) bool {
	return c.Opened >= since && c.granted >= o.Granted
}

// take returns a spare connection, or else books a place for a new one. That place may be taken from replaced.
func (p *ConnPool) take(o Order) (c, replaced *Conn, _ Reason) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.servers[o.Address]
	if r == nil {
		if p.servers == nil {
			p.servers = map[string]*serverConns{}
		}
		r = &serverConns{refused: map[Key]lease.Instant{}}
		p.servers[o.Address] = r
	}
	since, victim := o.oldest(), -1
	for i, c := range slices.Backward(r.spare) {
		if c.key != o.Key {
			continue
		}
		victim = i
		if o.recent(c, since) {
			r.spare = slices.Delete(r.spare, i, i+1)
			return c, nil, None
		}
	}
	if at, ok := r.refused[o.Key]; ok && lease.Since(at) < refusalPause {
		return nil, nil, Refused
	}
	if victim < 0 && len(r.spare) < maxSpare && r.open < o.Limit {
		if p.budget.open.Add(1) <= p.budget.Max {
			r.open++
			return nil, nil, None
		}
		p.budget.open.Add(-1)
	}
	if len(r.spare) == 0 {
		return nil, nil, Busy
	}
	victim = max(victim, 0)
	replaced = r.spare[victim]
	r.spare = slices.Delete(r.spare, victim, victim+1)
	return nil, replaced, None
}

// open fills a booked place.
func (p *ConnPool) open(o Order, caughtUp func() (Choice, Reason)) (*Conn, Reason) {
	c, why := o.logIn(sync.OnceValues(caughtUp))
	if why == None {
		return c, None
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if why == Refused {
		p.servers[o.Address].refused[o.Key] = lease.Now()
	}
	p.free(o.Address)
	return nil, why
}

// logIn calls caughtUp repeatedly.
func (o Order) logIn(caughtUp func() (Choice, Reason)) (*Conn, Reason) {
	if !o.overlap {
		if _, why := caughtUp(); why != None {
			return nil, why
		}
	}
	first := FirstQuestions{caughtUp: caughtUp, more: o.more}
	b, why := o.Open(&first)
	if why != None {
		return nil, why
	}
	choice, why := caughtUp()
	if why != None {
		b.Leave()
		return nil, why
	}
	return &Conn{Conn: b, key: o.Key, isolation: first.isolation, granted: choice.want.sent}, None
}

// free gives a place back. The caller holds mu.
func (p *ConnPool) free(address string) {
	p.servers[address].open--
	p.budget.open.Add(-1)
}

// Put keeps a connection whose read has ended cleanly.
func (p *ConnPool) Put(c *Conn) {
	p.mu.Lock()
	closed := p.closed
	if r := p.servers[c.Primary.Address]; !closed {
		c.idleSince, r.spare = lease.Now(), append(r.spare, c)
	}
	p.mu.Unlock()
	if closed {
		p.Drop(c)
	}
}

// Drop closes a connection.
func (p *ConnPool) Drop(c *Conn) {
	c.Leave()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free(c.Primary.Address)
}

// Keep closes the spare connections, except the recently used ones to the list's fit servers. list may be nil.
func (p *ConnPool) Keep(list *List) {
	var over []*Conn
	p.mu.Lock()
	for address, r := range p.servers {
		fit := list != nil && slices.ContainsFunc(list.Servers, func(s api.ReadServer) bool { return s.Address == address && s.Weight > 0 && s.Unfit == "" })
		r.spare = slices.DeleteFunc(r.spare, func(c *Conn) bool {
			unwanted := !fit || lease.Since(c.idleSince) > linger
			if unwanted {
				over = append(over, c)
			}
			return unwanted
		})
		for key, at := range r.refused {
			if lease.Since(at) >= refusalPause {
				delete(r.refused, key)
			}
		}
		if r.open == 0 && len(r.refused) == 0 {
			delete(p.servers, address)
		}
	}
	p.mu.Unlock()
	for _, c := range over {
		p.Drop(c)
	}
}

func (p *ConnPool) close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.Keep(nil)
}
