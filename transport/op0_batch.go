package transport

import (
	"bytes"
	"context"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/transport/wire"
)

const (
	batchBuffer = 128 << 10 // bytes of requests in a batch
	batchRoom   = 4 << 10   // free bytes needed to read one more request
)

// op0Batch holds the requests of one round of the poller, at most one per
// connection.
type op0Batch struct {
	poller  *op0Poller
	buf     []byte // backs the requests
	used    int
	ops     []op0Request
	from    []*polledConn
	updates batchPart[wire.UpdateRequest]
	queries batchPart[wire.QueryRequest]
}

// batchPart is the requests of one kind.
type batchPart[T any] struct {
	requests        []T
	at              []int  // each request's index in ops
	data, body, out []byte // buffers for answers
}

var batches = sync.Pool{New: func() any { return &op0Batch{buf: make([]byte, batchBuffer)} }}

func (p *op0Poller) batch() *op0Batch {
	b := batches.Get().(*op0Batch)
	b.poller = p
	return b
}

// take reads a busy connection's request, if there is one. It returns the batch
// to use for the next request.
func (b *op0Batch) take(c *polledConn) *op0Batch {
	if len(b.buf)-b.used < batchRoom {
		b.begin()
		b = b.poller.batch()
	}
	room := b.buf[b.used:]
	for {
		n, err := c.read(room)
		switch {
		case err == syscall.EAGAIN:
			if c.rest() {
				return b
			}
		case err != nil:
			b.poller.release(c, handBack{err: err})
			return b
		case n == len(room): // more may wait, and no event would announce it
			b.poller.release(c, handBack{unread: bytes.Clone(room)})
			return b
		default:
			b.add(c, room[:n])
			return b
		}
	}
}

// add appends frame to the batch if it is exactly one valid request. Otherwise
// add releases the connection.
func (b *op0Batch) add(c *polledConn, frame []byte) {
	if !b.poller.server.setBusy(c.server, true) {
		b.poller.release(c, handBack{err: net.ErrClosed})
		return
	}
	payload, ok := wire.OpenFrame(frame, wire.OpAgent)
	if !ok {
		b.poller.release(c, handBack{unread: append([]byte(nil), frame...)})
		return
	}
	op, err := parseOp0Request(payload)
	if err != nil {
		b.poller.release(c, handBack{err: err})
		return
	}
	if !b.poller.server.permitted(c.server, &op) {
		b.poller.release(c, handBack{refused: op.detached()})
		return
	}
	if at := len(b.ops); op.update {
		b.updates.at = append(b.updates.at, at)
		b.updates.requests = append(b.updates.requests, wire.UpdateRequest{ID: op.id, Section: op.section, Data: op.put})
	} else {
		b.queries.at = append(b.queries.at, at)
		b.queries.requests = append(b.queries.requests, wire.QueryRequest{ID: op.id, Section: op.section})
	}
	b.ops, b.from = append(b.ops, op), append(b.from, c)
	b.used += len(frame)
}

// detached copies what the answer needs, because the batch's buffer is reused.
func (op *op0Request) detached() *op0Request {
	done := &op0Request{update: op.update, answer: op.answer, found: op.found}
	done.answer.Cmd = bytes.Clone(op.answer.Cmd)
	return done
}

// begin runs the batch in the background.
func (b *op0Batch) begin() {
	if len(b.ops) == 0 {
		b.end()
		return
	}
	b.poller.work.Go(b.run)
}

// run executes and answers the requests. Reads do not wait for writes.
func (b *op0Batch) run() {
	defer b.end()
	ctx, cancel := context.WithTimeout(b.poller.ctx, b.poller.server.cfg.AgentTimeout)
	defer cancel()
	var reads sync.WaitGroup
	defer reads.Wait()
	if len(b.queries.requests) > 0 {
		reads.Go(func() { b.query(ctx) })
	}
	if len(b.updates.requests) > 0 {
		b.update(ctx)
	}
}

func (b *op0Batch) query(ctx context.Context) {
	p, part, next := b.poller, &b.queries, b.poller.batch()
	p.server.Counters.Queries.Add(int64(len(part.requests)))
	p.ops.QueryAll(ctx, part.requests, func(i int, f Found) {
		p.server.queried(&b.ops[part.at[i]], f)
		next = answer(b, part, i, next)
	})
	next.begin()
}

func (b *op0Batch) update(ctx context.Context) {
	p, part, next := b.poller, &b.updates, b.poller.batch()
	p.server.Counters.Updates.Add(int64(len(part.requests)))
	p.ops.UpdateAll(ctx, part.requests, func(i int, err error) {
		p.server.updated(&b.ops[part.at[i]], err)
		next = answer(b, part, i, next)
	})
	next.begin()
}

// answer sends the answer to the i-th request of a part. If the client's next
// request has arrived by then, it joins the next batch.
func answer[T any](b *op0Batch, part *batchPart[T], i int, next *op0Batch) *op0Batch {
	p, op, c := b.poller, &b.ops[part.at[i]], b.from[part.at[i]]
	if op.large() {
		p.release(c, handBack{large: op.detached()})
		return next
	}
	if !op.update {
		part.data = op.found.Append(reusable(part.data))
		op.answer.Payload = part.data
	}
	part.body = op.answer.Append(reusable(part.body))
	var err error
	if part.out, err = wire.AppendFrame(reusable(part.out), wire.OpAgent, wire.RandomMask(), part.body); err != nil {
		p.release(c, handBack{err: err})
		return next
	}
	if unsent, done, err := c.write(part.out); !done || err != nil {
		p.release(c, handBack{unsent: bytes.Clone(unsent), err: err})
		return next
	}
	c.since.Store(time.Now().UnixNano())
	if !p.server.setBusy(c.server, false) {
		p.release(c, handBack{err: net.ErrClosed})
		return next
	}
	if c.rest() {
		return next
	}
	return next.take(c)
}

// end makes the batch reusable.
func (b *op0Batch) end() {
	clear(b.ops) // they hold data of the store
	clear(b.from)
	clear(b.updates.requests)
	b.used, b.ops, b.from = 0, b.ops[:0], b.from[:0]
	b.updates.requests, b.updates.at = b.updates.requests[:0], b.updates.at[:0]
	b.queries.requests, b.queries.at = b.queries.requests[:0], b.queries.at[:0]
	batches.Put(b)
}
