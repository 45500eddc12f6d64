package replay

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/resend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/lease"
)

// Loss describes the connection with which a transaction has ended.
type Loss struct {
	Server gate.Primary
	Thread uint32
	Alive  lease.Instant // the connection was alive then
	// Final, if set, rules a replay out.
	Final *Refusal

	round    *Round
	peers    *Peers
	at       lease.Instant
	unlocked lease.Instant // from when other clients may have written its rows
	byGate   bool
	closed   bool
	lingered bool // the thread has outlived the connection, so the server has not ended it
}

// Signs are what a session knows about the end of its connection.
type Signs struct {
	Answered  lease.Instant // when the server gave some answer
	Paused    lease.Instant // since when a failover may have passed the transaction by; 0: it was not paused
	ByGate    bool          // the proxy itself has ended the work
	Closed    bool          // the server has closed the connection in order, as it does for a KILL and also in a crash
	Requested bool          // by a KILL through the proxy, or by a client that has gone
}

// NewLoss notes a connection that is about to be closed, and joins the round of its host group. Close must follow.
func (s *Shared) NewLoss(g *gate.Gate, peers *Peers, b *backend.Conn, signs Signs) *Loss {
	l := &Loss{round: s.Join(g), peers: peers}
	peers.join()
	l.describe(b, signs)
	if b.Split || b.Busy && b.Pass() != nil { // the tap has counted these bytes as relayed
		l.Final = errCutInPacket
	}
	return l
}

// Close leaves the round.
func (l *Loss) Close() {
	l.round.Leave()
	l.peers.leave()
}

func (l *Loss) describe(b *backend.Conn, signs Signs) {
	l.Server, l.Thread, l.Alive, l.at = b.Primary, b.ThreadID, max(b.Opened, signs.Answered), lease.Now()
	l.unlocked = cmp.Or(signs.Paused, l.at)
	l.byGate, l.closed, l.lingered = signs.ByGate, signs.Closed, false
	if signs.Requested {
		l.Final = ErrEnded
	}
}

// blame records the error with which the connection has failed.
func (l *Loss) blame(err error, signs Signs) {
	is := func(target error) bool { return errors.Is(err, target) }
	switch {
	case is(ErrChanged):
		l.Final = ErrChanged
	case signs.Requested:
		l.Final = ErrEnded
	case l.byGate:
		l.closed = false
	case is(os.ErrDeadlineExceeded), is(packet.ErrMalformed):
		l.Final = Refuse(Unavailable, "the server's answer was late or malformed")
	case signs.Closed, slices.ContainsFunc([]error{io.EOF, io.ErrUnexpectedEOF, syscall.EPIPE}, is):
		l.closed = true
	}
}

// Evict ends the lost connection's thread if it still runs on the server of c, because it holds locks. If somebody else has
// ended that thread, Evict rules a replay out, because a DBA's KILL must not be undone.
func (l *Loss) Evict(ctx context.Context, host Host, c *backend.Conn, timeout time.Duration) error {
	if !l.Server.Same(c.Primary) {
		return nil
	}
	former, err := resend.AskFormer(c, l.Thread, l.Alive, timeout)
	switch {
	case err != nil:
		return err
	case former.Killed(true) && l.closed && !l.lingered: // a read-only primary is fenced
		l.Final = notResent(resend.ErrKilled)
	}
	l.closed = false
	if former.Lingers {
		l.lingered = true
		return host.Kill(ctx, c, l.Thread)
	}
	return nil
}
