package mysql

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// errKilledUnderway: the server announced the end of the connection instead of an answer.
var errKilledUnderway = errors.New("connection was killed")

// farewells are the errors by which a server announces that end.
var farewells = []uint16{packet.CodeConnectionKilled, packet.CodeServerShutdown, packet.CodeSessionKilled, packet.CodeIdleTooLong}

const (
	peekFirst  = 512 // of a result's first packet: enough for most error messages
	peekRow    = 32  // of a row: enough for the packet that ends the rows
	maxColumns = 1<<16 - 1
)

// exchange is one command and the progress of its answer.
type exchange struct {
	cmd      *command
	info     *sqltext.Analysis
	stmt     *stmt             // of the COM_STMT_ commands
	prepares *sqltext.Analysis // of the text of a COM_STMT_PREPARE
	body     []byte            // whole packets that replace the client's bytes
	read     func(s *session, b *backend.Conn, x *exchange) error

	mentions mentions // set only for a pooled session

	wantsCursor  bool // the client has asked for one
	cursor       bool // the server has opened it
	watched      bool // see watchPending
	suppliesGTID bool // see supplyGTID

	mayHaveRun bool          // an earlier try was sent, and not answered
	readOnlyOn *backend.Conn // where forbidWrites has acted

	tries    int
	fenced   time.Time // time of the first refusal by a read-only server
	sentAt   time.Time // not after the first byte went out; set only if the server has a witness
	inTx     bool      // it was sent inside of a transaction
	sent     bool      // bytes went out to the server
	began    bool      // the answer's first byte came in
	seq      byte      // of the latest packet from or to the client
	results  int
	last     packet.OK
	err      *packet.Error // the ERR packet that ended the answer
	captures []string      // variables whose values are to be read from the server
}

// repeatable reports whether the command, if unanswered, may be retried on another connection. forbidWrites covers
// only one statement.
func (x *exchange) repeatable() bool {
	return !x.inTx && x.cmd.complete && x.info.Repeatable() && (x.info.Count <= 1 || x.info.Class < sqltext.ClassRead) && x.tries+1 < maxTries
}

// relayResults passes on the answer to a COM_QUERY or COM_STMT_EXECUTE: one result after the other.
func relayResults(s *session, b *backend.Conn, x *exchange) error {
	for {
		h, err := b.Peek(peekFirst)
		if err != nil {
			return err
		}
		x.began = true
		if h.Size == 0 {
			return fmt.Errorf("%w: empty answer", packet.ErrMalformed)
		}
		switch h.Data[0] {
		case packet.HeadOK:
			err = s.relayEnd(b, x, h, packet.ParseOK)
		case packet.HeadERR:
			return s.relayERR(b, x)
		case packet.HeadLocalInfile:
			if err := s.relayInfile(b, x, h); err != nil {
				return err
			}
			continue
		default:
			err = s.relayRows(b, x, h)
		}
		if err != nil || x.err != nil || x.last.Status&packet.StatusMoreResults == 0 {
			return err
		}
	}
}

// step passes the packet h on.
func (s *session) step(b *backend.Conn, x *exchange, h link.Head) (err error) {
	x.seq, err = b.SkipPacket(h)
	return err
}

// relayEnd checks the ticket, relays the packet that ends a result, and records its status.
func (s *session) relayEnd(b *backend.Conn, x *exchange, h link.Head, parse func([]byte) (packet.OK, error)) error {
	ok, err := parse(h.Data)
	if err != nil {
		return err
	}
	if x.mayHaveCommitted(ok) && s.kills.take() {
		return errCommitHit
	}
	isOK := h.Data[0] == packet.HeadOK
	if err := s.confirm(b, x, ok, !isOK); err != nil {
		return err
	}
	if s.ticket != nil && !s.ticket.Valid() {
		if err := s.mayRelay(b, ok); err != nil { // R12c
			return err
		}
	}
	if ok.Status&packet.StatusStateChanged != 0 && b.Tracks() {
		if h, err = s.takeChanges(b, x, h); err != nil {
			return err
		}
	}
	if !isOK && b.Caps&packet.CapDeprecateEOF == 0 {
		s.expectReport(b, x)
	} else {
		s.state.reportDue = false
	}
	if err := s.step(b, x, h); err != nil {
		return err
	}
	if s.status&^ok.Status&packet.StatusInTrans != 0 { // also by a routine's XA COMMIT
		s.state.xa = false
	}
	s.noteStatus(ok.Status, x.info)
	s.changedRows, x.cursor = ok.Affected > 0, !isOK && x.opensCursor(ok.Status)
	if x.info.Ends(x.results) && !x.info.Opaque {
		s.noteEnd()
	}
	if s.belief.quoting && (s.belief.readsEOF || isOK) {
		s.belief = belief{} // the client has the right flags now
	}
	if ok.InsertID != 0 {
		s.state.setInsertID(ok.InsertID)
		if b.Tracks() {
			s.state.left.made(sqltext.LeftReportedID)
		}
	}
	if x.info.Effects != nil && !x.info.Opaque && x.results < len(x.info.Effects) {
		s.applyEffects(x, x.info.Effects[x.results])
	}
	x.last = ok
	s.activity.affected += ok.Affected
	x.results++
	return nil
}

// relayERR relays an ERR packet, which ends the answer. If the connection of a repeatable command
// was killed, relayERR returns a connection failure instead.
func (s *session) relayERR(b *backend.Conn, x *exchange) error {
	h, err := b.Peek(peekFirst)
	if err != nil {
		return err
	}
	e, err := packet.ParseERR(h.Data)
	if err != nil {
		return err
	}
	if x.wouldWrite(e) {
		return errReadWrites
	}
	first := x.results == 0 && x.seq == x.cmd.seq
	if first && x.repeatable() && slices.Contains(farewells, e.Code) {
		x.began = false
		return fmt.Errorf("%w: %w", errKilledUnderway, e)
	}
	if first && s.waitsForFence(x, e) {
		// The read-only server did not execute the statement.
		b.PassTo(nil)
		if _, err := b.SkipPacket(h); err != nil {
			return err
		}
		b.Settle()
		b.Busy = false
		return s.fenced(b, x)
	}
	x.err = e
	return s.step(b, x, h)
}

// relayRows passes on a result set, from the packet with the number of columns on.
func (s *session) relayRows(b *backend.Conn, x *exchange, h link.Head) error {
	columns, n, err := packet.ReadLenenc(h.Data)
	if err != nil || columns > maxColumns || n != h.Size {
		return fmt.Errorf("%w: result set that starts with % x", packet.ErrMalformed, h.Data[:min(len(h.Data), 9)])
	}
	if err := s.step(b, x, h); err != nil {
		return err
	}
	if x.suppliesGTID {
		err = s.relayColumnsAsWritten(b, x, int(columns))
	} else {
		err = s.relayPackets(b, x, int(columns))
	}
	if err != nil {
		return err
	}
	if b.Caps&packet.CapDeprecateEOF == 0 {
		h, err := b.Peek(peekRow)
		if err != nil {
			return err
		}
		eof, err := packet.ParseEOF(h.Data)
		if err != nil {
			return err
		}
		if x.opensCursor(eof.Status) {
			return s.relayEnd(b, x, h, packet.ParseEOF)
		}
		if eof.Status&packet.StatusStateChanged != 0 && b.Tracks() {
			if h, err = s.takeChanges(b, x, h); err != nil {
				return err
			}
		}
		if err := s.step(b, x, h); err != nil {
			return err
		}
	}
	return relayFetched(s, b, x)
}

// relayFetched passes on rows up to the packet that ends them.
func relayFetched(s *session, b *backend.Conn, x *exchange) error {
	deprecated := b.Caps&packet.CapDeprecateEOF != 0
	for {
		h, err := b.Peek(peekRow)
		if err != nil {
			return err
		}
		x.began = true
		if h.Size == 0 {
			return fmt.Errorf("%w: empty row", packet.ErrMalformed)
		}
		switch {
		case h.Data[0] == packet.HeadERR:
			return s.relayERR(b, x)
		case h.Data[0] == packet.HeadEOF && deprecated && h.Size < packet.MaxPayload:
			return s.relayEnd(b, x, h, packet.ParseOK)
		case h.Data[0] == packet.HeadEOF && !deprecated && h.Size < 9:
			return s.relayEnd(b, x, h, packet.ParseEOF)
		}
		s.activity.rows++
		if err := s.step(b, x, h); err != nil {
			return err
		}
	}
}

// relayPackets passes on n packets whose content does not matter.
func (s *session) relayPackets(b *backend.Conn, x *exchange, n int) error {
	for range n {
		h, err := b.Peek(0)
		if err != nil {
			return err
		}
		if err := s.step(b, x, h); err != nil {
			return err
		}
	}
	return nil
}

// relayFields passes on the answer to a COM_FIELD_LIST: columns up to an EOF.
func relayFields(s *session, b *backend.Conn, x *exchange) error { return relayFetched(s, b, x) }

// relayOne passes on an answer of one packet: OK, EOF, ERR, or the text of COM_STATISTICS.
func relayOne(s *session, b *backend.Conn, x *exchange) error {
	h, err := b.Peek(peekFirst)
	if err != nil {
		return err
	}
	x.began = true
	switch {
	case h.Size > 0 && h.Data[0] == packet.HeadERR:
		return s.relayERR(b, x)
	case h.Size > 0 && h.Data[0] == packet.HeadOK:
		return s.relayEnd(b, x, h, packet.ParseOK)
	case h.Size > 0 && h.Size < 9 && h.Data[0] == packet.HeadEOF:
		parse := packet.ParseEOF
		if b.Caps&packet.CapDeprecateEOF != 0 {
			parse = packet.ParseOK
		}
		return s.relayEnd(b, x, h, parse)
	}
	return s.step(b, x, h)
}

// relayInfile relays a request for a local file, then the file's packets up to the empty packet.
// The caller reads the server's result.
func (s *session) relayInfile(b *backend.Conn, x *exchange, request link.Head) error {
	if err := s.step(b, x, request); err != nil {
		return err
	}
	if err := b.Pass(); err != nil {
		return err
	}
	s.finishCommand(x.cmd)
	c := &s.client
	c.PassTo(&b.Link)
	defer c.PassTo(nil)
	defer s.awaiting.Store(s.awaiting.Swap(false)) // the file's last bytes may still be on their way to the server
	for {
		if err := c.ReadWithin(s.srv.cfg.ReadTimeout); err != nil {
			return &link.PassError{Err: err}
		}
		h, err := c.Peek(0)
		if err != nil {
			return s.clientFault(err)
		}
		if x.seq, err = s.pastPacket(h); err != nil { // R12b: each chunk, and the empty packet that ends them
			return err
		}
		if h.Size == 0 {
			return swapSides(c.Pass())
		}
	}
}

// swapSides converts an error of the direction from client to server. Callers take a passError for
// the client's fault, and any other error for the server's.
func swapSides(err error) error {
	var pass *link.PassError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &pass):
		return pass.Err
	default:
		return &link.PassError{Err: err}
	}
}

// applyEffects records a statement's effects on the session.
func (s *session) applyEffects(x *exchange, effects []sqltext.Effect) {
	for i, e := range effects {
		for _, key := range s.unreplayable(x, e, effects[:i]) {
			if !slices.Contains(x.captures, key) {
				x.captures = append(x.captures, key)
			}
		}
		switch e.Kind {
		case sqltext.EffXAStart, sqltext.EffXAFinish:
			s.state.xa = s.status&packet.StatusInTrans != 0
		case sqltext.EffSavepoint:
			s.state.savepoint = s.status&(packet.StatusInTrans|packet.StatusAutocommit) == 0
		case sqltext.EffSet, sqltext.EffCapture:
			s.state.overridePending(e.Key)
			s.state.profiled = s.state.profiled || startsProfiles(e)
			if setsMode(e) {
				s.state.falseModes = 0
			}
		}
		if e.Kind == sqltext.EffCapture {
			x.captures = append(x.captures, e.Key)
			continue
		}
		s.state.apply(e)
	}
}

// finishCommand consumes the client's command if it is still in the buffer.
func (s *session) finishCommand(cmd *command) {
	if cmd.raw != nil && cmd.complete {
		_ = s.client.Skip(len(cmd.raw)) // in the buffer: cannot fail
		cmd.raw = nil
	}
}
