package outcome

import (
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// maxHeld bounds the rows of RETURNING that wait for the commit, in bytes. Further rows go to the client at once.
const maxHeld = 256 << 10

// Answer is the answer to a wrapped write, which waits for the commit.
type Answer struct {
	Streamed bool // the client has got all but the last packet
	Seq      byte // of the last packet that the client has got
	InDoubt  bool // COMMIT may have been sent
	Reported bool // MySQL has reported a change of the session by the failed write

	held   []byte // whole packets
	end    []byte // the payload of the last packet
	endSeq byte
	left   saved
}

// Packets returns what the client has still to get.
func (w *Answer) Packets() []byte { return packet.AppendPacket(w.held, w.endSeq, w.end) }

// failed reports whether the answer ends in an error.
func (w *Answer) failed() bool { return w.end[0] == packet.HeadERR }

// Fenced reports whether a read-only server has refused both the marker and the write, so that nothing has run.
func (a *Attempt) Fenced() bool {
	w := &a.Answer
	return codeOf(a.Unmarked) == packet.CodeReadOnly && !w.InDoubt && w.failed() && codeOf(backend.ServerError(w.end)) == packet.CodeReadOnly
}

// Read reads the answer to the write.
func (w *Answer) Read(b *backend.Conn, client *link.Link) error {
	definitions := 0
	for i := 0; ; i++ {
		h, err := b.Peek(9)
		if err != nil {
			return err
		}
		switch {
		case h.Size == 0:
			return fmt.Errorf("%w: empty packet", packet.ErrMalformed)
		case h.Data[0] == packet.HeadERR, i == 0 && h.Data[0] == packet.HeadOK,
			i > definitions && h.Data[0] == packet.HeadEOF && h.Size < packet.MaxPayload:
			if err := b.Pass(); err != nil {
				return err
			}
			b.PassTo(nil)
			w.end, w.endSeq, err = b.ReadPayload(packet.MaxPayload - 1)
			return err
		case i == 0:
			columns, _, err := packet.ReadLenenc(h.Data)
			if err != nil {
				return err
			}
			definitions = b.Definitions(int(uint16(columns)))
		case i == definitions && h.Size == eofSize:
			binary.LittleEndian.PutUint16(h.Data[3:], asAlone(binary.LittleEndian.Uint16(h.Data[3:])))
		}
		if err := w.hold(b, h, client); err != nil {
			return err
		}
	}
}

// hold keeps a packet, or passes it on if the answer has outgrown maxHeld.
func (w *Answer) hold(b *backend.Conn, h link.Head, client *link.Link) (err error) {
	if !w.Streamed && len(w.held)+h.Size > maxHeld {
		if err := client.Write(w.held); err != nil {
			return &link.PassError{Err: err}
		}
		w.Streamed, w.held = true, nil
		b.PassTo(client)
	}
	if !w.Streamed {
		if h, err = b.Peek(h.Size); err != nil {
			return err
		}
		w.held = packet.AppendPacket(w.held, h.Seq, h.Data)
	}
	w.Seq, err = b.SkipPacket(h)
	return err
}

// Conclude ends the transaction of Begin as the server would have ended the write alone, and makes a.Answer that write's answer.
// beforeCommit may forbid COMMIT. After an *UnmarkedError the write has not run, and needs to run without a transaction.
func (a *Attempt) Conclude(st *state.State, b *backend.Conn, info *sqltext.Analysis, beforeCommit func() error) (err error) {
	w := &a.Answer
	w.left = saved{counted: true, rowCount: -1}
	if w.failed() {
		return a.concludeFailed(b, w)
	}
	end, err := parseEnd(w.end)
	if err != nil {
		return err
	}
	if end.Status&packet.StatusInTrans == 0 {
		a.mayCommitAlone()
	} else if a.Killed {
		w.end = packet.AppendERR(nil, errInterrupted)
		return a.concludeFailed(b, w)
	}
	if w.end[0] == packet.HeadOK {
		w.left.rowCount = int64(end.Affected)
	}
	if end.Warnings > 0 && !b.MariaDB { // MySQL's COMMIT clears them
		if w.left.diagnostics, err = readDiagnostics(b, int(end.Warnings)); err != nil {
			return err
		}
	}
	if a.opening.noRow {
		if err := a.judgeUpdate(b, reply{}, nil); err != nil {
			return err
		}
	}
	end.Status = asAlone(end.Status)
	end.addChanges(endPacket{})
	w.end = end.payload()
	a.planCheck(st, end.InsertID != 0 || info.Leaves&sqltext.LeftInsertID != 0)
	if err := beforeCommit(); err != nil {
		return err
	}
	w.InDoubt = true
	r, err := a.commitWrapped(b)
	fencedAlone := a.Unmarked != nil && codeOf(err) == packet.CodeReadOnly // no marker could tell more than this error
	if failure := Interruption(err); failure != nil && !fencedAlone {
		return failure
	}
	if err != nil { // the write alone would have failed at its commit too
		statement := w.end
		w.end, w.left, a.stray = r.payload, saved{counted: true, rowCount: -1}, true
		if err = a.concludeFailed(b, w); err != nil {
			w.end = statement
		}
		return err
	}
	committed, err := parseEnd(r.payload)
	if err != nil {
		return err
	}
	end.addChanges(committed)
	w.end = end.payload()
	return nil
}

// concludeFailed rolls back after a write that has failed.
func (a *Attempt) concludeFailed(b *backend.Conn, w *Answer) (err error) {
	if a.opening.refused { // as above MAX_QUERIES_PER_HOUR, where a ROLLBACK would fail too
		return nil
	}
	if w.left.diagnostics, err = readDiagnostics(b, 0); err != nil {
		return fmt.Errorf("%w: %v", ErrDismissed, err)
	}
	r, err := run(b, rollback)
	if err != nil {
		return fmt.Errorf("%w: %v", ErrDismissed, err)
	}
	a.known, w.Reported = true, r.Status&packet.StatusStateChanged != 0 && !b.MariaDB && reportsState(r)
	if w.left.diagnostics.failure, err = packet.ParseERR(w.end); err != nil {
		return err
	}
	d := w.left.diagnostics
	if len(d.rows) == 0 && w.InDoubt { // on MySQL, the SET behind COMMIT has cleared its error
		d.rows = [][][]byte{{[]byte("Error"), []byte(strconv.Itoa(int(d.failure.Code))), []byte(d.failure.Message)}}
		d.warnings, d.errors = 1, 1
	}
	switch {
	case r.Warnings > 0: // the write alone also warns of changes that cannot be rolled back
		more, err := readDiagnostics(b, 0)
		if err != nil {
			return err
		}
		d.rows, d.warnings = append(d.rows, more.rows...), d.warnings+more.warnings
	case b.MariaDB:
		w.left.diagnostics = nil // the server still has them
	}
	if err := restoreAutocommit(b); err != nil {
		return err
	}
	if !b.MariaDB && d.failure.Code == codeMixedEngines { // MySQL checks this before it changes a row
		if a.Killed {
			return &UnmarkedError{errInterrupted}
		}
		return &UnmarkedError{ErrUnsuited}
	}
	return nil
}

func reportsState(r reply) bool {
	changes, _, err := packet.CutChanges(r.payload, 0)
	return err != nil || changes.From&packet.TrackState != 0
}
