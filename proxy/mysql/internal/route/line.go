package route

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/lease"
)

// questionTimeout bounds the wait for a server's position.
const questionTimeout = time.Second

// line asks one server for its position, on one connection and one question at a time.
type line struct {
	reign    *reign
	address  string
	primary  bool
	answered func(*question) // runs before the waiters wake, and may turn the answer into an error

	mu     sync.Mutex
	next   *question // not yet sent; nil: nobody waits for one
	asking bool      // a goroutine runs answer, and owns the fields below
	used   lease.Instant

	conn    *backend.Conn // nil: none open
	unwatch func() bool
	filters string // the expression for the filters of this connection's server
	last    *position
}

// question is shared by all who joined it before it was sent.
type question struct {
	await *position // a replica first waits for it; nil: no wait
	owned bool      // see positionQuery
	done  chan struct{}

	sample *sample
	err    error
}

// join returns a question that is sent after this call. It awaits the position of the first who named one, so that no
// stream of newer positions starves that caller.
func (l *line) join(await *position, owned bool) *question {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.next == nil {
		l.next = &question{done: make(chan struct{})}
	}
	q := l.next
	if q.owned = q.owned || owned; q.await == nil {
		q.await = await
	}
	if !l.asking {
		l.asking = true
		l.reign.router.cfg.Go(l.answer)
	}
	return q
}

// answer sends one question after the other, until nobody waits.
func (l *line) answer() {
	for {
		l.mu.Lock()
		q := l.next
		l.next, l.asking, l.used = nil, q != nil, lease.Now()
		if q == nil && l.reign.ctx.Err() != nil {
			l.hangUp()
		}
		l.mu.Unlock()
		if q == nil {
			return
		}
		reused := l.conn != nil
		if q.sample, q.err = l.ask(q); q.err != nil && reused { // the server may have closed an idle connection
			q.sample, q.err = l.ask(q)
		}
		l.answered(q)
		close(q.done)
	}
}

// ask sends a question. A failure closes the connection.
func (l *line) ask(q *question) (*sample, error) {
	if l.conn == nil {
		if err := l.connect(); err != nil {
			return nil, err
		}
	}
	sent := lease.Now()
	text, err := l.exchange(q)
	if err == nil && (l.last == nil || l.last.text != string(text)) {
		l.last, err = parsePosition(string(text), l.conn.MariaDB, l.primary)
	}
	if err != nil {
		l.hangUp()
		return nil, fmt.Errorf("ask %s for its position: %w", l.address, err)
	}
	return &sample{l.last, sent}, nil
}

func (l *line) exchange(q *question) ([]byte, error) {
	b := l.conn
	var out []byte
	await := waits && q.await != nil && !q.await.has.Empty()
	if await {
		out = packet.AppendQuery(out, b.Caps, waitQuery(b.MariaDB, q.await))
	}
	if err := b.ReadWithin(questionTimeout); err != nil {
		return nil, err
	}
	if err := b.Write(packet.AppendQuery(out, b.Caps, positionQuery(b.MariaDB, l.primary, q.owned, l.filters))); err != nil {
		return nil, err
	}
	if await {
		if _, _, err := b.ReadPayload(packet.MaxLoginPacket); err != nil { // an OK or a refusal: only the position counts
			return nil, err
		}
	}
	_, rows, err := b.ReadRows(1)
	row, err := backend.OnlyRow(rows, err)
	if err != nil {
		return nil, err
	}
	return row[0], nil
}

func (l *line) connect() error {
	ctx := l.reign.ctx
	b, err := l.reign.router.cfg.Dial(ctx, l.address)
	if err != nil {
		return err
	}
	nc := b.Net
	l.conn, l.filters, l.unwatch = b, noFilters, context.AfterFunc(ctx, func() { _ = nc.Close() })
	switch {
	case l.primary:
	case b.MariaDB:
		l.filters = mariaDBFilters
	default: // without the privilege, only the agent reports filters
		_, err := b.QueryRow("SELECT "+mysqlFilters+" LIMIT 1", 1, questionTimeout)
		if _, refused := errors.AsType[*packet.Error](err); err != nil && !refused {
			l.hangUp()
			return fmt.Errorf("ask %s for its filters: %w", l.address, err)
		}
		if err == nil {
			l.filters = mysqlFilters
		}
	}
	return nil
}

func (l *line) hangUp() {
	if l.conn != nil {
		l.unwatch()
		l.conn.Leave()
		l.conn = nil
	}
}

// rest closes the connection if no question was sent for d.
func (l *line) rest(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.asking && lease.Since(l.used) >= d {
		l.hangUp()
	}
}
