package mysql

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/outcome"
	"github.com/zerokeeper/zero/proxy/mysql/internal/resend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// This file gathers the facts from which package resend decides.

// repointing is how long after a switch an agent may still kill the reads that block its replica's applier.
const repointing = 5 * time.Second

// failedTry is a command that was sent on b, and got no complete answer.
type failedTry struct {
	b    *backend.Conn
	x    *exchange
	sent time.Time
	err  error
}

// judgeTry adds the try to x.losses, if the command could be sent again. It may close the failed connection.
func (s *session) judgeTry(f failedTry) {
	x := f.x
	if !x.repeatable() && !x.diverted && !s.user.Replay || s.ctl.endsCommandOn(f.b) {
		return
	}
	until, silent := s.lastSignOfLife(f.b)
	primary, open, _ := s.group.Gate.Current()
	moved := s.group.Gate.Moved()
	try := resend.Try{
		End: f.end(silent), Ran: until.Sub(f.sent), Stopping: s.group.Gate.StopExpected(f.b.Primary.Address),
		Primary: primary.Address == f.b.Primary.Address, Switching: !open || moved.After(f.sent) && time.Since(moved) < repointing,
		Ask: func() (resend.Former, error) { return s.askFormer(f) },
	}
	if x.Info.Count == 1 && x.Info.Ends(0) || x.marked != nil && (!x.marked.Wrapped || x.marked.Answer.InDoubt) {
		try.Ran = 0 // a commit waits for a replica
	}
	x.losses.Add(try)
}

// endsCommandOn reports whether the proxy itself ends the command on b, for a KILL, a shutdown or a client that has gone.
func (ctl *control) endsCommandOn(b *backend.Conn) bool {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	r := ctl.reading
	endsReplicaRead := r != nil && (r.killed || r.halfClosed)
	return ctl.stop.immediate() || ctl.killing || b.HalfClosed || endsReplicaRead
}

// lastSignOfLife returns the present, or the server's last answer to a probe if it has left a later one unanswered.
func (s *session) lastSignOfLife(b *backend.Conn) (at time.Time, silent bool) {
	if r := s.ctl.reading; r != nil {
		at, silent = r.choice.LastAnswer()
	} else {
		at, silent = s.group.Gate.Silent(b.Primary.Address)
	}
	if !silent {
		at = time.Now()
	}
	return at, silent
}

func (f failedTry) end(silent bool) resend.End {
	is := func(targets ...error) bool {
		return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(f.err, target) })
	}
	_, clientFailed := errors.AsType[*link.PassError](f.err)
	_, broken := errors.AsType[syscall.Errno](f.err)
	announced, closed := is(errKilledUnderway, outcome.ErrDismissed), is(io.EOF, io.ErrUnexpectedEOF, syscall.EPIPE)
	switch code := codeOf(f.err); {
	case clientFailed, code == packet.CodeServerShutdown, code == packet.CodeIdleTooLong:
	case (announced || closed) && !f.x.began && link.Unacked(f.b.Net): // the server had closed the idle connection before
	case announced:
		return resend.Announced
	case closed:
		return resend.Closed
	case broken:
		return resend.Broken
	case silent && is(net.ErrClosed):
		return resend.Unanswered
	}
	return resend.Harmless
}

// askFormer asks the server what has become of the connection. A failover ends the session's ticket, and with it this wait.
func (s *session) askFormer(f failedTry) (former resend.Former, err error) {
	b := f.b
	_ = b.Net.Close() // it has failed
	timeout := s.srv.cfg.Dialer.withDefaults().Timeout
	ctx, cancel := context.WithTimeout(s.srv.ctx, timeout)
	defer cancel()
	waiting, done, stopping := s.ctl.beginWait(ctx)
	if stopping == nil { // a proxy that drains still finishes the command
		ctx = waiting
		defer done()
	}
	if s.ctl.ticket != nil && b.Severed(s.group.Gate) { // before beginWait, so nothing would end the wait
		return former, gate.ErrSevered
	}
	for range 2 { // a fence may kill this connection too
		// The wait for room is short, so that a full server's refusal comes before the timeout.
		err = s.srv.aside(ctx, b.Primary, s.user, timeout/4, func(c *backend.Conn) (err error) {
			former, err = resend.AskFormer(c, b.ThreadID, b.Opened, timeout)
			return err
		})
		if err == nil || codeOf(err) != 0 || ctx.Err() != nil {
			break
		}
	}
	if errors.Is(context.Cause(ctx), errQueryKilled) {
		f.x.losses.Killed()
	}
	if err != nil && codeOf(err) == 0 && ctx.Err() != nil {
		err = ctx.Err()
	}
	return former, err
}
