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

// poller asks one server for its position, on one connection and one question at a time.
type poller struct {
	generation *generation
	address    string
	primary    bool
	answered   func(*question) // runs before the waiters wake, and may turn the answer into an error

	mu     sync.Mutex
	next   *question // not yet sent; nil: nobody waits for one
	asking bool      // a goroutine runs answer, and owns the fields below
	used   lease.Instant

	conn    *backend.Conn // nil: none open
	unwatch func() bool
	filters string // the expression for the filters of this connection's server
	last    *position
}

// question is one query for the position. Its answer serves all reads that began before it was sent.
type question struct {
	await *position // a replica first waits for it; nil: no wait
	owned bool      // see positionQuery
	done  chan struct{}

	sample *sample
	err    error
}

// join returns a question that is sent after this call. It awaits the position of the first who named one, so that no
// stream of newer positions starves that caller.
func (p *poller) join(await *position, owned bool) *question {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.next == nil {
		p.next = &question{done: make(chan struct{})}
	}
	q := p.next
	q.owned = q.owned || owned
	if q.await == nil {
		q.await = await
	}
	if !p.asking {
		p.asking = true
		p.generation.router.cfg.Go(p.answer)
	}
	return q
}

// answer sends one question after the other, until nobody waits.
func (p *poller) answer() {
	for {
		p.mu.Lock()
		q := p.next
		p.next, p.asking, p.used = nil, q != nil, lease.Now()
		if q == nil && p.generation.ctx.Err() != nil {
			p.hangUp()
		}
		p.mu.Unlock()
		if q == nil {
			return
		}
		reused := p.conn != nil
		if q.sample, q.err = p.ask(q); q.err != nil && reused { // the server may have closed an idle connection
			q.sample, q.err = p.ask(q)
		}
		p.answered(q)
		close(q.done)
	}
}

// ask sends a question. A failure closes the connection.
func (p *poller) ask(q *question) (*sample, error) {
	if p.conn == nil {
		if err := p.connect(); err != nil {
			return nil, err
		}
	}
	sent := lease.Now()
	text, err := p.exchange(q)
	if err == nil && (p.last == nil || p.last.text != string(text)) {
		p.last, err = parsePosition(string(text), p.conn.MariaDB, p.primary)
	}
	if err != nil {
		p.hangUp()
		return nil, fmt.Errorf("ask %s for its position: %w", p.address, err)
	}
	return &sample{p.last, sent}, nil
}

func (p *poller) exchange(q *question) ([]byte, error) {
	b := p.conn
	var out []byte
	await := waits && q.await != nil && !q.await.has.Empty()
	if await {
		out = packet.AppendQuery(out, b.Caps, waitQuery(b.MariaDB, q.await))
	}
	if err := b.ReadWithin(questionTimeout); err != nil {
		return nil, err
	}
	if err := b.Write(packet.AppendQuery(out, b.Caps, positionQuery(b.MariaDB, p.primary, q.owned, p.filters))); err != nil {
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

func (p *poller) connect() error {
	ctx := p.generation.ctx
	b, err := p.generation.router.cfg.Dial(ctx, p.address)
	if err != nil {
		return err
	}
	nc := b.Net
	p.conn, p.filters, p.unwatch = b, noFilters, context.AfterFunc(ctx, func() { _ = nc.Close() })
	switch {
	case p.primary:
	case b.MariaDB:
		p.filters = mariaDBFilters
	default: // without the privilege, only the agent reports filters
		_, err := b.QueryRow("SELECT "+mysqlFilters+" LIMIT 1", 1, questionTimeout)
		if _, refused := errors.AsType[*packet.Error](err); err != nil && !refused {
			p.hangUp()
			return fmt.Errorf("ask %s for its filters: %w", p.address, err)
		}
		if err == nil {
			p.filters = mysqlFilters
		}
		p.generation.router.unreadFilters.Store(p.address, err != nil)
	}
	return nil
}

func (p *poller) hangUp() {
	if p.conn != nil {
		p.unwatch()
		p.conn.Leave()
		p.conn = nil
	}
}

// closeIdle closes the connection if no question was sent for d.
func (p *poller) closeIdle(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.asking && lease.Since(p.used) >= d {
		p.hangUp()
	}
}
