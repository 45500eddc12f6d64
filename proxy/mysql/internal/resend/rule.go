package resend

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

const (
	// longRun: few statements are that old at any moment, so such a one is a likely cause of a crash.
	longRun    = time.Second
	maxServers = 2
)

// The reasons not to send a statement again.
var (
	ErrKilled  = errors.New("the running server has ended the connection, as after KILL or a timeout")
	ErrRanLong = errors.New("the statement had run for over 1 s when its server was lost, and may have crashed it")
	ErrTwice   = errors.New("two servers were lost while the statement ran, and it may have crashed them")
)

// End is how a connection has ended under a statement.
type End uint8

const (
	// Harmless: the statement is no suspect. It has not arrived, the server shuts down, or the proxy has left a server that answers.
	Harmless End = iota
	// Announced: the server has sent an error first, so it has not crashed.
	Announced
	// Closed: the server's side has closed in order, as it does both for a KILL and in a crash.
	Closed
	// Broken: by a reset or a timeout of TCP, which no KILL causes.
	Broken
	// Unanswered: the proxy has given the server up. A server hangs while it swaps or writes a core file.
	Unanswered
)

// Try is one sending of a statement, whose connection has failed.
type Try struct {
	End End
	// Ran leaves out the time in which the server was silent, and a commit's wait for a replica.
	Ran time.Duration
	// An agent kills sessions only on a read-only server, and only if that should be the Primary, or the group is Switching.
	Primary, Switching bool
	// Stopping: the server has announced a clean stop, in which MariaDB closes connections just as in a crash.
	Stopping bool
	// Ask logs in to the server again.
	Ask func() (Former, error)
}

// Record is what the tries of one statement have met. The zero value permits sending.
type Record struct {
	lost    int
	refusal error
}

// Refusal returns why the statement must not be sent again, or nil.
func (r *Record) Refusal() error { return r.refusal }

// Killed notes a KILL that the proxy knows of by itself.
func (r *Record) Killed() { r.refusal = ErrKilled }

// Add judges a try.
func (r *Record) Add(t Try) {
	switch t.cause() {
	case other:
	case killed:
		r.Killed()
	case serverLost:
		r.lost++
		if t.Ran > longRun {
			r.refusal = ErrRanLong
		} else if r.lost >= maxServers {
			r.refusal = ErrTwice
		}
	}
}

type cause uint8

const (
	other cause = iota
	killed
	serverLost
)

func (t Try) cause() cause {
	if t.End == Harmless {
		return other
	}
	if t.End == Unanswered {
		return serverLost
	}
	former, err := t.Ask()
	refusal, refused := errors.AsType[*packet.Error](err)
	switch {
	case refused && refusal.Code == packet.CodeServerShutdown:
		return other
	case refused, t.End == Announced && timedOut(err): // a server is often full or slow when a DBA kills
		former = Former{Gone: true, ReadOnly: t.Switching}
	case (err != nil || former.Restarted) && (t.End == Announced || t.Stopping):
		return other
	case err != nil, former.Restarted:
		return serverLost
	}
	if t.End != Broken && former.Killed(t.Primary || t.Switching) {
		return killed
	}
	return other
}

func timedOut(err error) bool {
	failure, ok := errors.AsType[net.Error](err)
	return ok && failure.Timeout() || errors.Is(err, context.DeadlineExceeded)
}
