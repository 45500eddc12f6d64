package reserve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/wait"
)

// ErrFull refuses a connection that would take from the reserve. It reads as a full server's own error.
var ErrFull = packet.Errorf(packet.CodeConCount, "08004", "Too many connections")

// Unlimited stands for the Count of a server that refuses to give one.
var Unlimited = Count{Max: math.MaxInt32}

const (
	// lifetime is how long a count serves, and so how soon a lower max_connections applies.
	lifetime = time.Second
	// A count takes a connection too. One that finds no room therefore refuses logins for pauseFactor times its own duration, and
	// for at least minPause. Many proxies with retrying clients then leave the reserve free most of the time.
	minPause    = 50 * time.Millisecond
	pauseFactor = 20
	// staleAfter is how long a count of connections can show that the server is full. The proxy counts only at a login, so the
	// last count of a burst would otherwise keep the warning up until the next client connects.
	staleAfter = 20 * time.Second
)

// Request describes a connection that is about to be opened.
type Request struct {
	Need Need
	// Count counts on a new connection, within a timeout of its own. A server that is too full for it has the zero Count.
	Count func() (Count, error)
	// Go runs Count in the background, where its answer serves all who wait.
	Go func(func())
	// Timeout bounds each wait for that answer.
	Timeout time.Duration
}

// Server admits one proxy's connections to one server. The zero value is ready.
type Server struct {
	mu      sync.Mutex
	last    *reading      // the latest that succeeded; nil: none
	running *reading      // nil: none
	begun   int           // readings so far
	newest  uint32        // the highest id seen since last, or last's own
	opening int           // logins under way
	changed chan struct{} // closed when a login or a reading ends; nil: nobody waits
	refused time.Time
}

// reading is one run of Request.Count.
type reading struct {
	Count
	number int
	err    error
	at     time.Time // its end
	pause  time.Duration
}

// Open runs logIn, which returns the new connection's id, unless the server is known to be full. If Open fails after logIn has
// succeeded, the caller closes that connection.
func (s *Server) Open(ctx context.Context, r Request, logIn func() (id uint32, err error)) error {
	before, err := s.enter(ctx, r)
	if err != nil {
		return err
	}
	id, err := logIn()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.opening--
	s.announce()
	if e, ok := errors.AsType[*packet.Error](err); ok && e.Code == ErrFull.Code {
		return s.refuse()
	} else if err != nil {
		return err
	}
	if distance(s.newest, id) > 0 {
		s.newest = id
	}
	if before.fresh() && distance(before.ID, id) > 0 && before.room(r.Need, id) >= 0 { // a restart begins with low ids again
		return nil
	}
	return s.confirm(ctx, r, id, before)
}

func (r *reading) fresh() bool { return r != nil && time.Since(r.at) < lifetime }

// enter waits until a login is likely to fit, so that refused clients open no connections. It returns the latest reading.
func (s *Server) enter(ctx context.Context, r Request) (*reading, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	s.mu.Lock()
	defer s.mu.Unlock()
	for first := s.last; ; {
		last := s.last
		full := last != nil && last.room(r.Need, last.ID) <= 0
		switch {
		case full && (last != first || time.Since(last.at) < last.pause):
			return nil, s.refuse()
		case last.fresh() && s.opening < atOnce(last.room(r.Need, s.newest)):
			s.opening++
			return last, nil
		case !last.fresh() && !full && s.running == nil: // this login runs beside the count, so that rare logins do not wait for two
			s.count(r)
			s.opening++
			return last, nil
		case !last.fresh() || full || s.opening == 0:
			s.count(r)
		}
		if err := s.await(ctx); err != nil {
			return nil, err
		}
	}
}

// atOnce is how many logins a proxy may have under way. Other proxies see the same room, and the surplus of all takes from the
// reserve until confirm has refused it.
func atOnce(room int) int { return min(room, max(room/4, 4)) }

// confirm judges an open connection by the readings after before. Only one that began after the login may refuse it, because
// the bound of another includes connections that have ended.
func (s *Server) confirm(ctx context.Context, r Request, id uint32, before *reading) error {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	for begun := s.begun; ; {
		switch last := s.last; {
		case last == before:
		case last.room(r.Need, id) >= 0:
			return nil
		case last.number > begun:
			return s.refuse()
		}
		s.count(r)
		if err := s.await(ctx); err != nil {
			return err
		}
	}
}

// count starts a reading, unless one runs. The caller holds mu.
func (s *Server) count(r Request) {
	if s.running != nil {
		return
	}
	s.begun++
	next, began := &reading{number: s.begun}, time.Now()
	s.running = next
	r.Go(func() {
		count, err := r.Count()
		s.mu.Lock()
		defer s.mu.Unlock()
		next.Count, next.err, next.at = count, err, time.Now()
		next.pause = min(max(pauseFactor*time.Since(began), minPause), lifetime)
		if err == nil {
			s.last, s.newest = next, count.ID
		}
		s.running = nil
		s.announce()
	})
}

// await releases mu until a login or a reading ends. It returns the failure of that reading.
func (s *Server) await(ctx context.Context) error {
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	changed, running := s.changed, s.running
	s.mu.Unlock()
	select {
	case <-changed:
	case <-ctx.Done():
	}
	s.mu.Lock()
	err := context.Cause(ctx)
	if running != nil {
		err = cmp.Or(running.err, err)
	}
	if err != nil {
		return fmt.Errorf("count the server's connections: %w", err)
	}
	return nil
}

func (s *Server) announce() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

func (s *Server) refuse() error {
	s.refused = time.Now()
	return ErrFull
}

// Left notes the end of a connection. The next login then counts again, so that a full server with short sessions stays busy.
func (s *Server) Left() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last != nil {
		s.last.pause = 0
	}
}

// Refused returns when a connection was last refused. It returns zero if the latest count has room for a tenth more, or is old.
func (s *Server) Refused() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last == nil || time.Since(s.last.at) > staleAfter || s.last.room(New, s.last.ID) > s.last.Open/10 {
		return time.Time{}
	}
	return s.refused
}

// Retry repeats try while it returns ErrFull, for at most patience.
func Retry(ctx context.Context, patience time.Duration, try func() error) error {
	for began := time.Now(); ; {
		err := try()
		if !errors.Is(err, ErrFull) || time.Since(began) >= patience || !wait.Sleep(ctx, minPause) {
			return err
		}
	}
}
