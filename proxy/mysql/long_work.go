package mysql

import (
	"context"
	"errors"
	"fmt"
	"regexp"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// This file lets a session's work wait for the next lease of the same primary (R12d). The gate decides which work may.

var writeWord = regexp.MustCompile(`(?i)\bWRITE\b`)

// changesNothing reports whether a command leaves nothing to commit, and nothing that read_only=1 waits for.
func (s *session) changesNothing(x *exchange) bool {
	info := x.Info
	if info.Class <= sqltext.ClassBegin || info.NeverCommits && state.InReadOnlyTransaction(&s.state) {
		return true
	}
	if info.Count != 1 || len(info.Effects) != 1 || len(info.Effects[0]) != 1 || !x.Cmd.Complete {
		return false
	}
	switch info.Effects[0][0].Kind {
	case sqltext.EffSavepoint, sqltext.EffGlobalLock:
		return true
	case sqltext.EffTableLocks:
		return !writeWord.Match(x.Text())
	default:
		return false
	}
}

// declareCommand tells the gate about a command that is about to be sent.
func (s *session) declareCommand(x *exchange) {
	if s.ctl.ticket == nil {
		return
	}
	writes := !s.changesNothing(x)
	s.ctl.changed = s.ctl.changed || writes
	mayCommit := s.ctl.changed && x.EndsTransaction() && !x.Info.NeverCommits
	if writes || mayCommit {
		s.declare(gate.UseWrites)
	} else {
		s.declareOpenWork()
	}
}

// declareOpenWork tells the gate what the session has on the server while no write runs.
func (s *session) declareOpenWork() {
	switch {
	case s.ctl.changed && s.state.LocksTables():
		s.declare(gate.UseWrites)
	case s.ctl.changed || s.state.HoldsLock():
		s.declare(gate.UseLocks)
	default:
		s.declare(gate.UseReads)
	}
}

func (s *session) declare(use gate.Use) {
	if s.recovery.Replaying() { // a replay starts over by itself
		use = gate.UseNothing
	}
	s.ctl.mayPause = use != gate.UseNothing
	s.ctl.ticket.Uses(use)
}

// awaitTicket is maySend, except that paused work waits for its primary, up to the hold timeout. After errQueryKilled the work
// is still paused.
func (ctl *control) awaitTicket(ctx context.Context) error {
	invalid := ctl.maySend()
	if invalid == nil || !ctl.mayPause || !leases {
		return invalid
	}
	ctl.stats.held.Add(1)
	defer ctl.stats.held.Add(-1)
	var refused error
	interrupted := ctl.waitUnderTicket(ctx, func(ctx context.Context) { refused = ctl.ticket.Await(ctx) })
	switch {
	case errors.Is(interrupted, errQueryKilled):
		return errQueryKilled
	case interrupted != nil || refused != nil:
		ctl.mayPause = false // the command's later checks must not wait again
		return whyInvalid(ctl.ticket)
	}
	return nil
}

// awaitLease is awaitTicket in the middle of a command, where a KILL QUERY can only end the connection.
func (s *session) awaitLease() error {
	err := s.ctl.awaitTicket(s.srv.ctx)
	if errors.Is(err, errQueryKilled) {
		s.ctl.end(stopKilled)
		return fmt.Errorf("%w while it waited for a lease", errStopped)
	}
	return err
}

// holdPaused delays the next command of paused work until that work goes on or has ended. Even a ping waits, because its OK would
// confirm the session's locks. answered means that a KILL QUERY has ended the command.
func (s *session) holdPaused(ctx context.Context, cmd *frontend.Command) (answered bool, _ error) {
	t := s.ctl.ticket
	if t == nil || t.PausedAt() == 0 {
		return false, nil
	}
	switch cmd.Code() {
	case packet.ComQuit, packet.ComStmtClose, packet.ComStmtSendLongData: // have no answer
		return false, nil
	}
	switch err := s.ctl.awaitTicket(ctx); {
	case errors.Is(err, errQueryKilled):
		info := sqltext.InfoSession
		if text, ok := cmd.QueryText(); ok && cmd.Code() == packet.ComQuery {
			info = s.classify(cmd, text)
		}
		return true, s.refuse(newExchange(cmd, info, answerOne), err)
	case err != nil:
		s.ctl.abortOnce(err)
		s.cleanUpAbort()
	case !s.client.Pipelined(cmd) && link.Gone(s.client.Net):
		return false, errClientGone // nobody waits for the outcome any more
	}
	return false, nil
}

// abortOnce ends the ticket's work, unless the gate has done so and given its own reason.
func (ctl *control) abortOnce(why error) {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	if ctl.abortedBy == nil {
		ctl.abortWork(why)
	}
}
