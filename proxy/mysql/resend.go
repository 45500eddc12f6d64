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
	s    *session
	b    *backend.Conn
	x    *exchange
	sent time.Time
	err  error
}

// judge adds the try to x.losses, if the command could be sent again. It may close the failed connection.
func (f failedTry) judge() {
	s, x := f.s, f.x
	if !x.repeatable() && !x.diverted && !s.user.Replay || f.requested() {
		return
	}
	until, silent := f.lastSignOfLife()
	primary, open, _ := s.group.Gate.Current()
	moved := s.group.Gate.Moved()
	try := resend.Try{
		End: f.end(silent), Ran: until.Sub(f.sent), Ask: f.ask, Stopping: s.group.Gate.StopExpected(f.b.Primary.Address),
		Primary: primary.Address == f.b.Primary.Address, Switching: !open || moved.After(f.sent) && time.Since(moved) < repointing,
	}
	if x.Info.Count == 1 && x.Info.Ends(0) || x.marked != nil && (!x.marked.Wrapped || x.marked.Answer.InDoubt) {
		try.Ran = 0 // a commit waits for a replica
	}
	x.losses.Add(try)
}

// requested reports whether the proxy itself ends the command, for a KILL, a shutdown or a client that has gone.
func (f failedTry) requested() bool {
	ctl := &f.s.ctl
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	r := ctl.reading
	return ctl.stop.immediate() || ctl.killing || f.b.HalfClosed || r != nil && (r.killed || r.halfClosed)
}

// lastSignOfLife returns the present, or the server's last answer to a probe if it has left a later one unanswered.
func (f failedTry) lastSignOfLife() (at time.Time, silent bool) {
	if r := f.s.ctl.reading; r != nil {
		at, silent = r.choice.LastAnswer()
	} else {
		at, silent = f.s.group.Gate.Silent(f.b.Primary.Address)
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

// ask asks the server what has become of the connection. A failover ends the session's ticket, and with it this wait.
func (f failedTry) ask() (former resend.Former, err error) {
	s, b := f.s, f.b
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
