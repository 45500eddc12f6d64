package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/wire"
)

// PlainOps is the store behind op 0, the protocol of plain clients. The byte
// slices are valid only until the method returns. The server answers an error
// with code 1 and the error's message. It calls the methods concurrently, even
// for one connection.
type PlainOps interface {
	// Update stores data under the two keys. It returns once the write is
	// durable.
	Update(ctx context.Context, id, section, data []byte) error
	// Query returns the latest data and the time of its update, in unix seconds.
	// The returned data must never be modified.
	Query(ctx context.Context, id, section []byte) (timestamp int64, data []byte, found bool, err error)
}

// BatchOps extends PlainOps with cheaper calls for the requests of many
// clients. Each method calls answer once per request, on the calling goroutine.
type BatchOps interface {
	PlainOps
	// UpdateAll is Update for a batch.
	UpdateAll(ctx context.Context, updates []wire.UpdateRequest, answer func(i int, err error))
	// QueryAll is Query for a batch.
	QueryAll(ctx context.Context, queries []wire.QueryRequest, answer func(i int, f Found))
}

// SectionPermit judges one op-0 request of a connection. The client gets code 1 with the error's message, and stays
// connected. A permit is never called concurrently. It runs in the poller too, so it must not block.
type SectionPermit func(id []byte, update bool) error

// Found is what Query returns.
type Found struct {
	Timestamp int64 // unix seconds
	Data      []byte
	OK        bool
	Err       error
}

// maxOp0Msg bounds the msg of an answer, in bytes.
const maxOp0Msg = 1024

// op0Request is a request of op 0 and its answer.
type op0Request struct {
	update           bool
	id, section, put []byte // point into the request, like answer.Cmd
	answer           wire.AgentResponse
	found            wire.QueryResponse // a query's payload
}

// parseOp0Request decodes a request; the result points into payload. After an
// error the caller closes the connection without an answer.
func parseOp0Request(payload []byte) (op0Request, error) {
	q, err := wire.DecodeAgentRequest(payload)
	if err != nil {
		return op0Request{}, err
	}
	op := op0Request{answer: wire.AgentResponse{Cmd: q.Cmd}}
	switch string(q.Cmd) {
	case wire.CmdUpdate:
		u, err := wire.DecodeUpdateRequest(q.Payload)
		op.update, op.id, op.section, op.put = true, u.ID, u.Section, u.Data
		return op, err
	case wire.CmdQuery:
		k, err := wire.DecodeQueryRequest(q.Payload)
		op.id, op.section = k.ID, k.Section
		return op, err
	}
	return op0Request{}, fmt.Errorf("%w %q", wire.ErrUnknownCmd, clip.Head(string(q.Cmd), 64))
}

// large reports whether the answer is sent without a copy of its data.
func (op *op0Request) large() bool { return len(op.found.Data) >= largeAnswer }

// clashes reports whether op and one of the others use the same section and
// either writes it. The others may be in flight, so clashes must not read their
// answers.
func (op *op0Request) clashes(others []op0Request) bool {
	for i := range others {
		o := &others[i]
		if (op.update || o.update) && bytes.Equal(op.section, o.section) && bytes.Equal(op.id, o.id) {
			return true
		}
	}
	return false
}

// permitted judges a request of c. A refused request has its answer afterwards.
func (s *Server) permitted(c *serverConn, op *op0Request) bool {
	if c.permit == nil {
		return true
	}
	err := c.permit(op.id, op.update)
	if err != nil {
		s.fail(&op.answer, op0Msg(err))
	} else if !c.welcome {
		c.welcome = true
		s.spoke(c)
	}
	return err == nil
}

func (s *Server) doOp0Request(ctx context.Context, op *op0Request) {
	if op.update {
		s.Counters.Updates.Add(1)
		s.updated(op, s.cfg.Agent.Update(ctx, op.id, op.section, op.put))
		return
	}
	s.Counters.Queries.Add(1)
	var f Found
	f.Timestamp, f.Data, f.OK, f.Err = s.cfg.Agent.Query(ctx, op.id, op.section)
	s.queried(op, f)
}

// updated makes the answer to an update.
func (s *Server) updated(op *op0Request, err error) {
	if err != nil {
		s.fail(&op.answer, updateMsg(err))
	}
}

// queried makes the answer to a query.
func (s *Server) queried(op *op0Request, f Found) {
	switch {
	case f.Err != nil:
		s.fail(&op.answer, op0Msg(f.Err))
	case !f.OK:
		op.answer.Code, op.answer.Msg = wire.AgentFailed, []byte(wire.NotExisted)
	case len(f.Data) > wire.MaxPayload-queryOverhead(op.answer.Cmd):
		s.fail(&op.answer, fmt.Sprintf("the data has %d bytes, too large for a frame", len(f.Data)))
	default:
		op.found = wire.QueryResponse{Timestamp: f.Timestamp, Data: f.Data}
	}
}

// queryOverhead is the size of a query's answer without the data, in bytes.
func queryOverhead(cmd []byte) int { return 4 + len(cmd) + 4 + 4 + 4 + 8 + 4 }

func (s *Server) fail(answer *wire.AgentResponse, msg string) {
	s.Counters.AgentFailed.Add(1)
	answer.Code, answer.Msg = wire.AgentFailed, []byte(clip.Head(msg, maxOp0Msg))
}

// op0Msg words err for an op-0 client, which knows no codes. Errors that the
// client must distinguish get their code's fixed text.
func op0Msg(err error) string {
	code, msg := api.CodeOf(err)
	if code == api.NoLeader || code == api.OutcomeUnknown || msg == "" {
		return code.String()
	}
	return msg
}

// updateMsg is op0Msg for a write. A write that timed out or was cancelled
// may have happened.
func updateMsg(err error) string {
	if code, _ := api.CodeOf(err); code == api.Deadline || code == api.Cancelled {
		return api.OutcomeUnknown.String()
	}
	return op0Msg(err)
}

// isHangup reports whether err is a close by either side or a timeout, rather
// than bad input.
func isHangup(err error) bool {
	for _, end := range []error{io.EOF, net.ErrClosed, syscall.ECONNRESET, syscall.EPIPE, os.ErrDeadlineExceeded} {
		if errors.Is(err, end) {
			return true
		}
	}
	return false
}
