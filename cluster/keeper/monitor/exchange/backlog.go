package exchange

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/zabbix"
)

const (
	// blockedTicks is for how long a proxy's batches must fail before the proxy counts as blocked. An election is shorter.
	blockedTicks = 20
	// blockedAge is how long a failed batch is remembered. A blocked proxy fails again within frameTimeout.
	blockedAge = 3 * frameTimeout
)

// partError means that a part of a known proxy's large batch was not stored.
type partError struct {
	proxy string
	cause error
}

func (e *partError) Error() string { return "a large batch was cut short: " + e.cause.Error() }
func (e *partError) Unwrap() error { return e.cause }

// activeParts returns the function that stores each part of an active proxy's large batch. It needs the proxy's name, which a Zabbix
// proxy sends before its history.
func (s *Server) activeParts(ctx context.Context, l *link, v *acceptedConn) func(*zabbix.Message) error {
	return func(m *zabbix.Message) error {
		if m.Request != zabbix.ProxyData || m.Host == "" {
			return fmt.Errorf("%w, and it does not begin with a proxy's request and name", zabbix.ErrTooLarge)
		}
		if v.gate != nil {
			if err := v.gate.Admit(l.conn.RemoteAddr()); err != nil {
				return err
			}
		}
		work, cancel := context.WithTimeout(ctx, workTimeout)
		defer cancel()
		l.metered.yield()
		if _, err := s.identify(work, v.caller, m.Host); err != nil {
			return err
		}
		l.lane.connections.heard(v)
		return s.takePart(ctx, l, m.Host, m)
	}
}

// takePart stores a part of a proxy's history. The session's mark rises with each part, so a repeated batch gets further.
// The version is not known yet, because a proxy names it last.
func (s *Server) takePart(ctx context.Context, l *link, proxy string, m *zabbix.Message) error {
	l.metered.yield()
	s.switches.wait(ctx, s.cfg.Cluster.State())
	work, cancel := context.WithTimeout(ctx, workTimeout)
	defer cancel()
	err := checkSession(m.Session)
	if err == nil {
		err = s.takeHistory(work, proxy, m, m.Bad.History)
	}
	if err != nil {
		return &partError{proxy, err}
	}
	return l.metered.hold()
}

// blocks reports whether a read error may recur each time the proxy sends the same batch.
func blocks(err error) bool {
	_, inPart := errors.AsType[*partError](err)
	return inPart || errors.Is(err, zabbix.ErrTooLarge) || errors.Is(err, zabbix.ErrBusy) || errors.Is(err, os.ErrDeadlineExceeded)
}

// unread tells the operator which active proxy has lost a connection. Its empty requests still succeed, so it looks well.
// Without a name, every proxy that last called from the address is suspect.
func (s *Server) unread(from caller, err error) {
	if !blocks(err) {
		return
	}
	var suspects []string
	if part, named := errors.AsType[*partError](err); named {
		suspects = []string{part.proxy}
	} else {
		suspects = s.contacts.calledFrom(from)
	}
	for _, proxy := range suspects {
		s.contacts.trouble(proxy, from, fmt.Errorf("a message from its address was not taken: %w", err))
		s.backlogs.fail(proxy, err)
	}
}

// backlogs remembers the proxies whose last batch has failed.
type backlogs struct {
	mu     sync.Mutex
	failed map[string]backlog
}

type backlog struct {
	first, last time.Time
	cause       string
}

func (b *backlogs) fail(proxy string, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expire()
	if b.failed == nil {
		b.failed = map[string]backlog{}
	}
	e, known := b.failed[proxy]
	e.last, e.cause = time.Now(), printable(err.Error(), maxError)
	if !known {
		e.first = e.last
	}
	b.failed[proxy] = e
}

// moved notes that a whole batch with values was stored.
func (b *backlogs) moved(proxy string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.failed, proxy)
}

func (b *backlogs) expire() {
	maps.DeleteFunc(b.failed, func(_ string, e backlog) bool { return time.Since(e.last) > blockedAge })
}

// Blocked returns the last error, by name, of each proxy whose batches keep failing at this keeper.
func (s *Server) Blocked() map[string]string {
	b := &s.backlogs
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expire()
	causes := map[string]string{}
	for proxy, e := range b.failed {
		if e.last.Sub(e.first) >= blockedTicks*s.tick {
			causes[proxy] = e.cause
		}
	}
	return causes
}
