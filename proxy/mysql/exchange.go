package mysql

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/confirmed"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/outcome"
	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/internal/replay"
	"github.com/zerokeeper/zero/proxy/mysql/internal/resend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// exchange is one command and the progress of its answer. It adds to state.Statement what the relay and the retries need.
type exchange struct {
	state.Statement

	body   []byte // whole packets that replace the client's bytes
	answer answerKind

	// With diverted set, the answer goes to sink and not to the client. A nil sink drops it.
	diverted bool
	sink     *link.Link
	tap      *replay.Tap // digests the answer; nil without Replay

	preparing    *prepared.Stmt // the statement that a COM_STMT_PREPARE creates
	mentions     mentions       // set only for a pooled session
	wantsCursor  bool           // the client has asked for one
	suppliesGTID bool           // body has replaced @@last_gtid or a saved count, so the names of the columns must be changed back

	logBin sqltext.LogBinUse // what the text does to sql_log_bin

	commit   confirmed.Commit
	executed *gtid.Set // MySQL's own transactions after the current result; nil: not asked

	marked      *outcome.Attempt // nil: this try has no marker
	uncommitted bool             // the command was sent, but has not committed and never will (R40)

	tries      int
	losses     resend.Record // may forbid another try
	mayHaveRun bool          // an earlier try was sent, and not answered
	readOnlyOn *backend.Conn // where forbidWrites has acted
	fenced     time.Time     // of the first refusal by a read-only server

	sentAt time.Time // not after the first byte went out; set only if the server's commits are checked
	sent   bool      // bytes went out to the server
	began  bool      // the answer's first byte came in
	seq    byte      // of the latest packet from or to the client
}

func newExchange(cmd *frontend.Command, info *sqltext.Analysis, answer answerKind) *exchange {
	return &exchange{Statement: state.Statement{Cmd: cmd, Info: info}, answer: answer}
}

// keepingWarnings marks a command that is no statement, and returns x.
func (x *exchange) keepingWarnings() *exchange {
	x.KeepsWarnings = true
	return x
}

// divert sends the answer to sink and not to the client. A nil sink drops it.
func (x *exchange) divert(sink *link.Link) { x.diverted, x.sink = true, sink }

// exchange routes a command to a server, and its answer to the client. It returns an error only if the session is over.
func (s *session) exchange(ctx context.Context, x *exchange) error {
	if s.writesAtReader(x) {
		return s.reject(x.Cmd, errReaderPort("write at the other port"))
	}
	if s.writesAtStandby(x) {
		return s.reject(x.Cmd, errStandby())
	}
	if s.turnsLogBinOff(x) {
		return s.reject(x.Cmd, errLogBinOff)
	}
	if s.user.Replay {
		if x.Info.Reads&sqltext.LeftReportedID != 0 {
			s.srv.markers.Of(s.group.Name, accountOf(s.user).User).WantID()
		}
		if err := s.afterInspection(s.inspector().CheckBefore(&x.Statement)); err != nil {
			return err
		}
	}
	if err := s.afterInspection(s.inspector().ReadBackBefore(&x.Statement)); err != nil {
		return err
	}
	if s.state.RanHiddenCode() {
		if err := s.unpinBefore(x.Info); err != nil {
			return err
		}
	}
	if s.borrower.yieldsBefore(x.Info) {
		if err := s.giveBack(); err != nil {
			return err
		}
	}
	s.followWriteTimeout()
	if s.user.Replay {
		defer s.commits.Answered(&x.Statement, s.commits.Outlast(&s.state, &x.Statement, s.group.Flavor != api.FlavorMySQL))
		if answered, err := s.tellDeadlock(x); answered {
			return err
		}
	}
	if s.reader != nil {
		defer s.endReaderCommand(x)
		return s.onPrimary(ctx, x)
	}
	if x.Info.Effects != nil || x.Info.Dynamic {
		s.announceTableLocks(x)
	}
	if s.splitting.locker.Holds() {
		defer func() {
			s.splitting.locker.Answered(x.Info, x.Results > 0 && x.Err == nil, s.state.LocksTables() && s.ctl.backend != nil)
		}()
	}
	if s.group.Reads != nil || s.splitting.lastRead.pending {
		return s.split(ctx, x)
	}
	return s.onPrimary(ctx, x)
}

// followWriteTimeout waits for a slow client as long as the session's net_write_timeout, and at least Config.WriteTimeout.
func (s *session) followWriteTimeout() {
	s.client.WriteTimeout = max(s.srv.cfg.WriteTimeout, s.state.WriteTimeout())
}

// onPrimary runs a command on the primary. Each try gets a ticket and a connection, supplies what the command needs from
// earlier connections, sends it and relays the answer. afterFailure decides whether another try is safe.
func (s *session) onPrimary(ctx context.Context, x *exchange) error {
	defer s.permitWrites(x)
	for {
		if answered, err := s.tellDeadlock(x); answered {
			return err
		}
		open := s.user.Replay && s.state.InTransaction()
		b, err := s.admit(ctx, x)
		if err != nil {
			if open && s.recoverLoss(x, err) {
				continue
			}
			return s.refuse(x, err)
		}
		if s.user.Replay {
			err = s.beginTry(ctx, b, x)
		}
		if err == nil && s.heldForReplays(x) {
			err = s.awaitReplays(ctx)
		}
		if err == nil {
			var missing string
			if missing, err = s.readyFor(b, x); missing != "" {
				return s.refuse(x, state.ErrUnmovable(s.group.Name, missing))
			}
		}
		if err == nil {
			var answered bool
			if answered, err = s.guardLogBin(b, x); answered {
				return err
			}
		}
		if err == nil && s.reader != nil {
			err = s.guardReader(b, x)
		} else if err == nil {
			err = s.forbidWrites(b, x)
		}
		if err == nil && s.user.Replay {
			err = s.tryWithMarker(ctx, b, x)
		} else if err == nil {
			err = s.performSparingCommits(ctx, b, x)
		}
		if err == nil && s.user.Replay {
			return s.afterJournaledAnswer(b, x)
		} else if err == nil {
			return s.afterAnswer(b, x)
		}
		again, err := s.afterMarkedFailure(ctx, b, x, err)
		if !again {
			return err
		}
	}
}

// readyFor gives b what a command needs from the session's earlier connections. missing names a value that is lost.
func (s *session) readyFor(b *backend.Conn, x *exchange) (missing string, _ error) {
	s.borrower.beforeCommand(x)
	withGTID, reason, err := s.state.Restorer(b).SupplyValues(&x.Statement)
	if withGTID != nil {
		x.body, x.suppliesGTID = withGTID, true
	}
	if reason != "" {
		return reason, nil
	}
	x.InTx, x.commit = s.state.InTransaction(), s.group.Confirmed.Begin(b.Primary)
	if b.ChecksCommits {
		s.wrote, x.sentAt = s.wrote && x.InTx || x.Info.Class >= sqltext.ClassDML, time.Now()
	}
	if err == nil && len(b.Unprepared) > 0 {
		err = s.state.Restorer(b).PrepareRefused(&x.Statement)
	}
	if err == nil {
		err = s.state.Recorder(b).WatchPending(&x.Statement)
	}
	return "", err
}

// perform sends the command and passes the answer on. Every try on any server comes through here, and so under the rule of
// package resend.
func (s *session) perform(b *backend.Conn, x *exchange) error {
	if err := x.losses.Refusal(); err != nil {
		return err
	}
	sent := time.Now()
	err := s.sendAndRelay(b, x)
	if err == nil && x.Err != nil && s.ctl.reading != nil && slices.Contains(disconnectErrors, x.Err.Code) {
		err = fmt.Errorf("%w: %w", errKilledUnderway, x.Err) // the end of a replica's answer is still held back
	}
	if err != nil && x.sent {
		s.judgeTry(failedTry{b, x, sent, err})
	}
	return err
}

func (s *session) sendAndRelay(b *backend.Conn, x *exchange) error {
	// take forgets the KILLs of earlier commands. But a KILL between two tries on a read-only server is meant for this
	// command, and the server has forgotten it.
	if x.mayCommit() && s.ctl.kills.take() && !x.fenced.IsZero() {
		return errQueryKilled
	}
	if err := b.ReadWithin(s.srv.cfg.AnswerTimeout); err != nil {
		return err
	}
	// A server reads nothing while it waits for a lock, as in the middle of a LOAD DATA. Package tcpalive gives up a silent host.
	b.WriteTimeout = s.srv.cfg.AnswerTimeout
	defer func() { b.WriteTimeout = s.srv.cfg.WriteTimeout }()
	if err := s.sendCommand(b, x); err != nil {
		return err
	}
	b.Busy = true
	if s.user.Replay {
		if err := s.hideMarker(b, x); err != nil {
			return err
		}
	}
	if x.diverted {
		b.PassTo(x.sink)
	} else {
		b.PassTo(&s.client.Link)
	}
	s.ctl.awaiting.Store(!s.client.Pipelined(x.Cmd))
	err := s.relay(b, x)
	s.ctl.awaiting.Store(false)
	if err != nil {
		return err
	}
	if err := b.Pass(); err != nil {
		return err
	}
	b.PassTo(nil)
	b.Settle()
	b.Busy = false
	return nil
}

// sendCommand sends the client's bytes, or their replacement in x.body.
func (s *session) sendCommand(b *backend.Conn, x *exchange) error {
	s.activity.sending(&s.srv.queries, b)
	x.seq = x.Cmd.Seq
	s.declareCommand(x)
	if err := s.awaitLease(); err != nil { // R12b: COMMIT too
		return err
	}
	b.Busy = true
	err := s.sendTracked(b, x)
	b.Busy = err != nil
	return err
}

// sendTracked sends the command, directly behind any change of trackers or of the clock that it needs.
func (s *session) sendTracked(b *backend.Conn, x *exchange) error {
	if x.Stmt != nil {
		if err := s.prepareExecution(b, x); err != nil {
			return err
		}
	}
	trackers, err := s.state.Recorder(b).TrackersFor(&x.Statement)
	if err != nil {
		return err
	}
	if s.state.NeedsCounts(&x.Statement) {
		if err := b.RunClock(); err != nil { // first, because that SET changes ROW_COUNT()
			return err
		}
		if err := s.state.Restorer(b).RestoreCounts(&x.Statement, trackers); err != nil {
			return err
		}
		if err := s.awaitLease(); err != nil { // R12b: the lease may have ended meanwhile
			return err
		}
	}
	if err := b.SendTrackers(trackers); err != nil {
		return err
	}
	clock := s.state.Restorer(b).ClockFor(&x.Statement, trackers)
	b.QueueClock(clock)
	if x.marked != nil {
		x.marked.QueueUpdate(b) // hideMarker reads the answer
	}
	if err := s.sendBytes(b, x); err != nil {
		return err
	}
	if err := b.ReadTrackers(trackers); err != nil {
		return err
	}
	at, err := b.ReadClock(clock)
	if err == nil {
		x.Time = at
	}
	return err
}

// sendBytes writes the command itself.
func (s *session) sendBytes(b *backend.Conn, x *exchange) error {
	switch {
	case x.body != nil:
		return s.send(b, x, x.body)
	case x.listsDatabases():
		return s.send(b, x, packet.AppendPackets(nil, slices.Concat(x.Cmd.Data, []byte(withoutMarkers))))
	case x.Cmd.Complete && x.Cmd.Raw != nil:
		return s.send(b, x, x.Cmd.Raw)
	case x.Cmd.Complete: // after ReadWhole
		return s.send(b, x, packet.AppendPackets(nil, x.Cmd.Data))
	}
	// The command is longer than the buffer: stream it.
	x.sent = true
	c := &s.client
	if err := c.ReadWithin(s.srv.cfg.ReadTimeout); err != nil {
		return &link.PassError{Err: err}
	}
	c.PassTo(&b.Link)
	x.Cmd.Raw = nil
	seq, err := s.passClientPacket(x.Cmd.Head())
	if err == nil {
		err = swapSides(c.Pass())
	}
	c.PassTo(nil)
	x.seq, x.Cmd.Seq = seq, seq
	return err
}

// send writes to the server and records whether any byte of p was sent.
func (s *session) send(b *backend.Conn, x *exchange, p []byte) error {
	before := b.Written + uint64(b.Queued())
	for {
		n := min(len(p), packet.HeaderSize+packet.MaxPayload)
		err := b.Write(p[:n])
		x.sent = b.Written > before
		if p = p[n:]; err != nil || len(p) == 0 {
			return err
		}
		if err := s.awaitLease(); err != nil { // R12b
			return err
		}
	}
}

// afterAnswer updates the session after a complete answer.
func (s *session) afterAnswer(b *backend.Conn, x *exchange) error {
	s.srv.stats.queries.Add(1)
	if x.Err != nil {
		s.srv.stats.errors.Add(1)
		statusUnknown := s.state.Recorder(b).RecordError(&x.Statement)
		if s.fencedBy(x.Err) && !x.InTx && s.state.CountedOn(&x.Statement) {
			return fmt.Errorf("%w: %w", errSessionOver, x.Err) // pipelined statements might find the server writable
		}
		if s.ctl.ticket != nil && statusUnknown {
			if err := s.state.LearnStatus(b); err != nil {
				return s.afterLoss(x.InTx, err)
			}
		}
	}
	s.state.Recorder(b).RecordAnswer(&x.Statement)
	if err := s.inspector().CheckLocks(&x.Statement); err != nil {
		return s.afterLoss(true, err)
	}
	s.borrower.afterAnswer(b, x)
	if !s.state.WarningsAtRisk() || s.state.NeedsInspection() { // a mere verification is not worth the client's warnings
		if err := s.inspectIfHeld(); err != nil {
			return err
		}
	}
	return s.settleTicket(b)
}

// settleTicket makes the session hold a ticket exactly while a transaction is open or a lock is held.
func (s *session) settleTicket(b *backend.Conn) error {
	switch in := s.state.Bound(); {
	case !in:
		s.ctl.releaseTicket()
	case s.ctl.ticket == nil:
		// The statement opened a transaction unexpectedly. The session takes a ticket now, or ends
		// if a switch has begun.
		t, ok := s.group.Gate.TryAcquire()
		if !ok || !t.Primary().Same(b.Primary) {
			if ok {
				t.Release()
			}
			s.loseBackend()
			return fmt.Errorf("%w: a transaction was opened by a statement that reads, during a switch", errSessionOver)
		}
		s.ctl.holdTicket(t)
	}
	if t := s.ctl.ticket; t != nil {
		s.lastTicket = t
		s.declareOpenWork()
		t.Rest(s.state.HoldsLock())
	}
	return nil
}
