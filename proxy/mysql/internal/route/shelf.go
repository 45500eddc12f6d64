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

// Budget bounds the connections of all shelves.
type Budget struct {
	Max  int64
	open atomic.Int64
}

// Conn is a connection to a replica.
type Conn struct {
	*backend.Conn

	key    Key
	rested lease.Instant
	ids    map[string]uint32 // of the prepared statements, by the key of StatementFor
	lastID uint32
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

// Shelf keeps a host group's connections to replicas between reads.
type Shelf struct {
	budget *Budget

	mu      sync.Mutex
	servers map[string]*rack
	closed  bool
}

// rack holds the connections to one server.
type rack struct {
	spare   []*Conn // the last used last
	open    int
	refused map[Key]lease.Instant
}

// Order describes the connection that a read needs.
type Order struct {
	Address string
	Key     Key
	Since   lease.Instant // the connection must have logged in after this moment
	Limit   int           // of connections to the server
	// Open logs in and sets the connection up.
	Open func() (*backend.Conn, Reason)
}

// Take returns an unused connection, or opens one. It never waits for another read. The caller must call Put or Drop.
func (s *Shelf) Take(o Order) (*Conn, Reason) {
	for {
		c, replaced, why := s.take(o)
		switch {
		case why != None:
			return nil, why
		case c == nil:
			if replaced != nil {
				replaced.Leave()
			}
			return s.open(o)
		case link.Quiet(c.Net):
			return c, None
		}
		s.Drop(c)
	}
}

// take returns a spare connection, or else books a place for a new one. That place may be taken from replaced.
func (s *Shelf) take(o Order) (c, replaced *Conn, _ Reason) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.servers[o.Address]
	if r == nil {
		if s.servers == nil {
			s.servers = map[string]*rack{}
		}
		r = &rack{refused: map[Key]lease.Instant{}}
		s.servers[o.Address] = r
	}
	since, victim := max(o.Since, lease.Now().Add(-maxAge)), -1
	for i, c := range slices.Backward(r.spare) {
		if c.key != o.Key {
			continue
		}
		if victim = i; c.Opened >= since {
			r.spare = slices.Delete(r.spare, i, i+1)
			return c, nil, None
		}
	}
	if at, ok := r.refused[o.Key]; ok && lease.Since(at) < refusalPause {
		return nil, nil, Refused
	}
	if victim < 0 && len(r.spare) < maxSpare && r.open < o.Limit {
		if s.budget.open.Add(1) <= s.budget.Max {
			r.open++
			return nil, nil, None
		}
		s.budget.open.Add(-1)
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
func (s *Shelf) open(o Order) (*Conn, Reason) {
	b, why := o.Open()
	if why == None {
		return &Conn{Conn: b, key: o.Key}, None
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if why == Refused {
		s.servers[o.Address].refused[o.Key] = lease.Now()
	}
	s.free(o.Address)
	return nil, why
}

// free gives a place back. The caller holds mu.
func (s *Shelf) free(address string) {
	s.servers[address].open--
	s.budget.open.Add(-1)
}

// Put keeps a connection whose read has ended cleanly.
func (s *Shelf) Put(c *Conn) {
	s.mu.Lock()
	closed := s.closed
	if r := s.servers[c.Primary.Address]; !closed {
		c.rested, r.spare = lease.Now(), append(r.spare, c)
	}
	s.mu.Unlock()
	if closed {
		s.Drop(c)
	}
}

// Drop closes a connection.
func (s *Shelf) Drop(c *Conn) {
	c.Leave()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free(c.Primary.Address)
}

// Keep closes the spare connections, except the recently used ones to the list's fit servers. list may be nil.
func (s *Shelf) Keep(list *List) {
	var over []*Conn
	s.mu.Lock()
	for address, r := range s.servers {
		fit := list != nil && slices.ContainsFunc(list.Servers, func(s api.ReadServer) bool { return s.Address == address && s.Weight > 0 && s.Unfit == "" })
		r.spare = slices.DeleteFunc(r.spare, func(c *Conn) bool {
			unwanted := !fit || lease.Since(c.rested) > linger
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
			delete(s.servers, address)
		}
	}
	s.mu.Unlock()
	for _, c := range over {
		s.Drop(c)
	}
}

func (s *Shelf) close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.Keep(nil)
}
