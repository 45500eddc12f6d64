package transport

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/wire"
)

// Limits of one op-0 connection.
const (
	maxOp0Requests = 64
	op0Ahead       = 16 * 1024 // bytes of frames behind the first
	op0Replies     = 64 * 1024 // bytes of buffered answers that trigger a write
	largeAnswer    = 32 * 1024 // bytes of data from which an answer is sent without a copy
)

// op0Conn is the connection of an op-0 client. A single request runs
// on the connection's goroutine. Requests that arrive together run
// concurrently.
type op0Conn struct {
	*Server
	conn    *serverConn
	in      *bufio.Reader
	payload []byte       // the round's first frame
	ahead   []byte       // the frames behind it; nil until the client pipelines
	ops     []op0Request // the round's requests

	data, body, out []byte // buffers for answers

	parent context.Context
	ctx    context.Context // of requests
	cancel context.CancelFunc

	request, write, read limit

	served, patience int // served counts requests since the connection left the poller; at patience it goes back
}

// limit remembers when a deadline was set. Setting a deadline costs more than
// reading a frame, so it is renewed only after an eighth of the timeout.
type limit struct{ set time.Time }

func (l *limit) due(now time.Time, timeout time.Duration) bool {
	if now.Sub(l.set) < timeout/8 {
		return false
	}
	l.set = now
	return true
}

// serveOp0 answers op-0 frames, starting with payload, until the peer closes.
// An invalid frame closes the connection without a reply.
func (s *Server) serveOp0(ctx context.Context, c *serverConn, in *bufio.Reader, payload []byte) {
	a := &op0Conn{Server: s, conn: c, in: in, payload: payload, parent: ctx, cancel: func() {}, patience: pollAfter}
	defer func() { a.cancel() }()
	if s.cfg.Permit != nil {
		c.permit = s.cfg.Permit(c.Conn)
	}
	if err := a.serve(); err != nil {
		s.refuseFrame(c, err)
	}
}

// serve returns the reason to close the connection, or nil if none is worth
// logging.
func (a *op0Conn) serve() error {
	for {
		if !a.setBusy(a.conn, true) {
			return nil
		}
		op, err := parseOp0Request(a.payload)
		if err != nil {
			return err
		}
		a.ops = append(a.ops[:0], op)
		bad := a.takeMore()
		a.do()
		if a.reply() != nil {
			return nil
		}
		if bad != nil {
			return bad
		}
		if !a.setBusy(a.conn, false) {
			return nil
		}
		if err := a.rest(); err != nil {
			return err
		}
		if a.payload, err = a.next(a.payload); err != nil {
			return err
		}
	}
}

// rest lends the connection to the poller while the client sends one frame at a
// time. Each return from the poller doubles the requests needed to go there
// again.
func (a *op0Conn) rest() error {
	if a.served++; a.served < a.patience || a.in.Buffered() > 0 || a.conn.poller == nil || a.conn.poller.over() {
		return nil
	}
	tcp, records := pollable(a.conn.Conn)
	if tcp == nil {
		return nil
	}
	if records != nil {
		if held, err := a.holdsRecords(); held || err != nil {
			return err
		}
	}
	back, err := a.conn.poller.keep(a.conn, tcp, records)
	if err == nil && records != nil {
		err = records.flush(a.cfg.WriteTimeout)
	}
	if err != nil {
		return err
	}
	a.served, a.patience = 0, min(2*a.patience, maxPatience)
	a.in.Reset(&readAhead{Conn: a.conn.Conn, unread: back.unread})
	a.out = append(a.out[:0], back.unsent...)
	if back.refused != nil {
		if err := a.answer(back.refused); err != nil {
			return err
		}
	}
	a.write, a.read = limit{}, limit{} // the deadlines were those of the old Conn
	if err := a.flush(); err != nil {
		return err
	}
	if back.large != nil {
		if err := a.answerLarge(back.large); err != nil {
			return err
		}
	}
	if !a.setBusy(a.conn, false) {
		return net.ErrClosed
	}
	return nil
}

// next reads a frame's payload, into buf if it fits.
func (a *op0Conn) next(buf []byte) ([]byte, error) {
	h, payload, err := wire.ReadFrame(a.in, buf)
	if err == nil && h.Op != wire.OpAgent {
		err = fmt.Errorf("op %d on a connection of op 0", h.Op)
	}
	return payload, err
}

// takeMore parses the frames that are already buffered. After an error the
// caller answers the valid frames and then closes the connection.
func (a *op0Conn) takeMore() error {
	used := 0
	for len(a.ops) < maxOp0Requests && a.hasFrame() {
		if a.ahead == nil { // the client does not wait for answers
			a.in = bufio.NewReaderSize(a.in, op0Ahead)
			a.ahead = make([]byte, op0Ahead)
		}
		payload, err := a.next(a.ahead[used:used])
		if err != nil {
			return err
		}
		op, err := parseOp0Request(payload)
		if err != nil {
			return err
		}
		a.ops = append(a.ops, op)
		used += len(payload)
	}
	return nil
}

// hasFrame reports whether the next frame, good or bad, can be read without waiting.
func (a *op0Conn) hasFrame() bool {
	have := a.in.Buffered()
	if have < wire.HeaderSize {
		return false
	}
	head, err := a.in.Peek(wire.HeaderSize)
	if err != nil {
		return false
	}
	h, err := wire.ParseHeader(head)
	return err != nil || have >= wire.HeaderSize+h.PayloadLen
}

// do executes the requests concurrently. An update never overlaps another
// request for the same section.
func (a *op0Conn) do() {
	if now := time.Now(); a.request.due(now, a.cfg.AgentTimeout) {
		a.cancel()
		a.ctx, a.cancel = context.WithTimeout(a.parent, a.cfg.AgentTimeout)
	}
	if len(a.ops) == 1 {
		if a.permitted(a.conn, &a.ops[0]) {
			a.doOp0Request(a.ctx, &a.ops[0])
		}
		return
	}
	var wg sync.WaitGroup
	begin := 0 // the first request in flight
	for i := range a.ops {
		op := &a.ops[i]
		if !a.permitted(a.conn, op) {
			continue
		}
		if op.clashes(a.ops[begin:i]) {
			wg.Wait()
			begin = i
		}
		wg.Go(func() { a.doOp0Request(a.ctx, op) })
	}
	wg.Wait()
}

// reply sends the answers in the order of the requests.
func (a *op0Conn) reply() error {
	for i := range a.ops {
		op := &a.ops[i]
		large := op.large()
		if !large {
			if err := a.answer(op); err != nil {
				return err
			}
		}
		if large || len(a.out) >= op0Replies || i == len(a.ops)-1 {
			if err := a.flush(); err != nil {
				return err
			}
		}
		if large {
			if err := a.answerLarge(op); err != nil {
				return err
			}
		}
	}
	clear(a.ops) // an idle connection keeps no data of the store, nor large buffers
	a.payload, a.data, a.body, a.out = reusable(a.payload), reusable(a.data), reusable(a.body), reusable(a.out)
	return nil
}

// answerLarge answers a query without copying the data, because thousands of
// clients may ask for large values and not read them. The caller flushes first.
func (a *op0Conn) answerLarge(op *op0Request) error {
	a.body = op.answer.AppendHead(a.body[:0], &op.found)
	return wire.WriteFrame(a.conn, wire.OpAgent, wire.RandomMask(), a.body, op.found.Data)
}

// answer appends the frame of an answer.
func (a *op0Conn) answer(op *op0Request) (err error) {
	if !op.update {
		a.data = op.found.Append(a.data[:0])
		op.answer.Payload = a.data
	}
	a.body = op.answer.Append(a.body[:0])
	a.out, err = wire.AppendFrame(a.out, wire.OpAgent, wire.RandomMask(), a.body)
	return err
}

func (a *op0Conn) flush() error {
	now := time.Now()
	if a.write.due(now, a.cfg.WriteTimeout) {
		if err := a.conn.SetWriteDeadline(now.Add(a.cfg.WriteTimeout)); err != nil {
			return err
		}
	}
	if a.read.due(now, a.cfg.FrameTimeout) { // for the next frame
		if err := a.conn.SetReadDeadline(now.Add(a.cfg.FrameTimeout)); err != nil {
			return err
		}
	}
	if len(a.out) == 0 {
		return nil
	}
	_, err := a.conn.Write(a.out)
	a.out = a.out[:0]
	return err
}

// reusable returns b emptied, or nil if b is too large for an idle connection
// to keep.
func reusable(b []byte) []byte {
	if cap(b) > 64*1024 {
		return nil
	}
	return b[:0]
}
