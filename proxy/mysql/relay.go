package mysql

import (
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// errKilledUnderway: the server announced the end of the connection instead of an answer.
var errKilledUnderway = errors.New("connection was killed")

// disconnectErrors are the errors that a server sends before it closes a connection.
var disconnectErrors = []uint16{packet.CodeConnectionKilled, packet.CodeServerShutdown, packet.CodeSessionKilled, packet.CodeIdleTooLong}

const (
	peekFirst  = 512 // of a result's first packet: enough for most error messages
	peekRow    = 32  // of a row: enough for the packet that ends the rows
	maxColumns = 1<<16 - 1
)

// answerKind is the sequence of packets with which a server answers a command.
type answerKind uint8

const (
	answerResults  answerKind = iota // OK packets and result sets
	answerRows                       // rows without the definitions of their columns
	answerOne                        // a single packet
	answerPrepared                   // a statement id, with the definitions of parameters and columns
)

// relay passes a server's answer on. It reads only the first bytes of each packet, to find where the answer ends.
func (s *session) relay(b *backend.Conn, x *exchange) error {
	switch x.answer {
	case answerResults:
		return s.relayResults(b, x)
	case answerRows:
		return s.relayFetched(b, x)
	case answerOne:
		return s.relayOne(b, x)
	case answerPrepared:
		return s.relayPrepared(b, x, x.preparing)
	}
	return fmt.Errorf("unknown kind of answer %d", x.answer)
}

// relayResults passes on the answer to a COM_QUERY or COM_STMT_EXECUTE: one result after the other.
func (s *session) relayResults(b *backend.Conn, x *exchange) error {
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
		if err != nil || x.Err != nil || x.Last.Status&packet.StatusMoreResults == 0 {
			return err
		}
	}
}

// relayRows passes on a result set, from the packet with the number of columns on.
func (s *session) relayRows(b *backend.Conn, x *exchange, h link.Head) error {
	columns, n, err := packet.ReadLenenc(h.Data)
	if err != nil || columns > maxColumns || n != h.Size {
		return fmt.Errorf("%w: result set that starts with % x", packet.ErrMalformed, h.Data[:min(len(h.Data), 9)])
	}
	if err := x.passPacket(b, h); err != nil {
		return err
	}
	if x.suppliesGTID {
		err = x.passColumnsAsWritten(b, int(columns))
	} else {
		err = x.passPackets(b, int(columns))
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
			if h, err = s.state.Recorder(b).TakeChanges(&x.Statement, h); err != nil {
				return err
			}
		}
		if err := x.passPacket(b, h); err != nil {
			return err
		}
	}
	return s.relayFetched(b, x)
}

// relayFetched passes on rows up to the packet that ends them.
func (s *session) relayFetched(b *backend.Conn, x *exchange) error {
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
		x.Rows = min(x.Rows, state.MaxFoundRows) + 1
		if err := x.passPacket(b, h); err != nil {
			return err
		}
	}
}

// relayEnd relays the packet that ends a result, and records it. The client takes that packet as proof of its commit, so
// three checks come first: no KILL has hit the commit, the server is not shutting down, and the lease still lives.
func (s *session) relayEnd(b *backend.Conn, x *exchange, h link.Head, parse func([]byte) (packet.OK, error)) error {
	ok, err := parse(h.Data)
	if err != nil {
		return err
	}
	if x.mayHaveCommitted(ok) && s.ctl.kills.take() {
		return errCommitHit
	}
	isOK := h.Data[0] == packet.HeadOK
	if err := s.confirm(b, x, ok, !isOK); err != nil {
		return err
	}
	if s.ctl.ticket != nil && !s.ctl.ticket.Valid() {
		if err := s.mayRelay(b, ok.Status&packet.StatusInTrans != 0 || s.state.LocksTables()); err != nil { // R12c
			return err
		}
	}
	if ok.Status&packet.StatusStateChanged != 0 && b.Tracks() {
		if h, err = s.state.Recorder(b).TakeChanges(&x.Statement, h); err != nil {
			return err
		}
	}
	x.noteCommit(b, ok, !isOK)
	if x.KeepsWarnings && isOK { // ok keeps the server's count, which says whether this connection has the warnings
		s.state.Recorder(b).RepeatWarnings(h.Data)
	}
	if err := x.passPacket(b, h); err != nil {
		return err
	}
	x.Cursor = !isOK && x.opensCursor(ok.Status)
	s.state.Recorder(b).RecordResult(&x.Statement, ok, isOK)
	s.login.ResultSent(isOK)
	s.activity.affected += ok.Affected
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
	first := x.Results == 0 && x.seq == x.Cmd.Seq
	if first && x.repeatable() && slices.Contains(disconnectErrors, e.Code) {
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
	if err := s.lossIn(x, e); err != nil {
		return err
	}
	if readOnly(e) && !s.group.Site.Writes() {
		h = sayStandby(b, h)
	}
	x.Err = e
	return x.passPacket(b, h)
}

// relayOne passes on an answer of one packet: OK, EOF, ERR, or the text of COM_STATISTICS.
func (s *session) relayOne(b *backend.Conn, x *exchange) error {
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
	return x.passPacket(b, h)
}

// relayInfile relays a request for a local file, then the file's packets up to the empty packet.
// The caller reads the server's result.
func (s *session) relayInfile(b *backend.Conn, x *exchange, request link.Head) error {
	if err := x.passPacket(b, request); err != nil {
		return err
	}
	if err := b.Pass(); err != nil {
		return err
	}
	if err := s.client.SkipCommand(x.Cmd); err != nil {
		return &link.PassError{Err: err}
	}
	c := &s.client
	c.PassTo(&b.Link)
	defer c.PassTo(nil)
	defer s.ctl.awaiting.Store(s.ctl.awaiting.Swap(false)) // the file's last bytes may still be on their way to the server
	for {
		if err := c.ReadWithin(s.srv.cfg.ReadTimeout); err != nil {
			return &link.PassError{Err: err}
		}
		h, err := c.Peek(0)
		if err != nil {
			return s.ctl.clientFault(err)
		}
		if x.seq, err = s.passClientPacket(h); err != nil { // R12b: each chunk, and the empty packet that ends them
			return err
		}
		if h.Size == 0 {
			return swapSides(c.Pass())
		}
	}
}

// swapSides converts an error of the direction from client to server. Callers take a link.PassError for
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

// passPacket passes the packet h on.
func (x *exchange) passPacket(b *backend.Conn, h link.Head) (err error) {
	if x.tap != nil {
		x.seq, err = x.tap.Pass(b, h)
		return err
	}
	x.seq, err = b.SkipPacket(h)
	return err
}

// passPackets passes on n packets whose content does not matter.
func (x *exchange) passPackets(b *backend.Conn, n int) error {
	for range n {
		h, err := b.Peek(0)
		if err != nil {
			return err
		}
		if err := x.passPacket(b, h); err != nil {
			return err
		}
	}
	return nil
}

// passColumnsAsWritten passes on the definitions of n columns, with the names that the client's own text gives them.
func (x *exchange) passColumnsAsWritten(b *backend.Conn, n int) error {
	for range n {
		h, err := b.Peek(packet.MaxLoginPacket)
		if err != nil {
			return err
		}
		if len(h.Data) == h.Size {
			definition, err := state.ColumnAsWritten(h.Data)
			if err != nil {
				return err
			}
			if definition != nil {
				h = b.Shorten(h, definition)
			}
		}
		if err := x.passPacket(b, h); err != nil {
			return err
		}
	}
	return nil
}

// opensCursor reports whether the status after the columns means that the client fetches the rows later. A routine's own
// cursor sets the flag too. A CALL opens none for its client, and its rows are never its last result.
func (x *exchange) opensCursor(status uint16) bool {
	return x.wantsCursor && status&(packet.StatusCursorExists|packet.StatusMoreResults) == packet.StatusCursorExists
}
