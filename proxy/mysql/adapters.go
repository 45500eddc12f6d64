package mysql

import (
	"context"
	"io"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/replay"
	"github.com/zerokeeper/zero/proxy/mysql/internal/route"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// An adapter presents a session as the interface of a package that acts through it. It forwards calls, and decides nothing.
// The session cannot implement these interfaces itself, because they use the same names for different calls.

// replayHost is a session as a replay.Host.
type replayHost struct{ s *session }

func (h replayHost) Connect(ctx context.Context) (*backend.Conn, error) {
	return h.s.connectForReplay(ctx)
}

func (h replayHost) Valid() error { return h.s.ctl.maySend() }

func (h replayHost) Signs(err error) replay.Signs { return h.s.signsOfLoss(err) }

func (h replayHost) Disconnect() {
	h.s.loseBackend()
	h.s.ctl.releaseTicket()
}

func (h replayHost) Pause(ctx context.Context, d time.Duration) *replay.Refusal {
	return h.s.pauseReplay(ctx, d)
}

func (h replayHost) Wait(ctx context.Context, work func(context.Context) error) error {
	return h.s.waitInReplay(ctx, work)
}

func (h replayHost) Aside(ctx context.Context, server gate.Primary, work func(*backend.Conn) error) error {
	return h.s.srv.aside(ctx, server, h.s.user, h.s.backendWait(), work)
}

func (h replayHost) Kill(ctx context.Context, c *backend.Conn, thread uint32) error {
	return h.s.killLostThread(ctx, c, thread)
}

func (h replayHost) Send(b *backend.Conn, step *replay.Step, tap *replay.Tap, forced replay.Forced) (*state.Statement, error) {
	return h.s.replayStep(b, step, tap, forced)
}

// outcomeHost is a session as an outcome.Host.
type outcomeHost struct{ s *session }

func (h outcomeHost) WithTicket(ctx context.Context, work func(context.Context, gate.Primary) error) error {
	return h.s.withTicket(ctx, work)
}

func (h outcomeHost) Connect(ctx context.Context, work func(*backend.Conn) error) error {
	return h.s.asideUnderTicket(ctx, work)
}

// Evict ends the first attempt's thread, which keeps the marker locked if its server has not noticed the broken connection.
// killThread spares a commit that waits for a replica.
func (h outcomeHost) Evict(ctx context.Context, b *backend.Conn) error {
	return h.s.recovery.Evict(ctx, replayHost(h), b, h.s.srv.cfg.ReadTimeout)
}

func (h outcomeHost) Pause(ctx context.Context, d time.Duration) error {
	return h.s.ctl.pause(ctx, h.s.group.Gate, d)
}

// snapshotHost is a session as the snapshot.Session of one command.
type snapshotHost struct {
	s       *session
	command splitCommand // not a pointer, so that both take one allocation
}

func (h *snapshotHost) Servers() *route.List {
	group, _ := h.s.srv.cfg.Directory.LookupGroup(h.s.user.HostGroup)
	return (*route.List)(group.Reads)
}

func (h *snapshotHost) Settings() *state.Settings { return &h.s.replicaSettings().Settings }

func (h *snapshotHost) Order(ctx context.Context, choice route.Choice) route.Order {
	return h.s.replicaOrder(ctx, choice)
}

func (h *snapshotHost) OnReplica(ctx context.Context, read sqltext.Read) route.Reason {
	return h.s.readInSnapshot(ctx, &h.command, read)
}

func (h *snapshotHost) OnPrimary(ctx context.Context, own *state.Statement, answer io.Writer) bool {
	return h.s.runOwnOnPrimary(ctx, &h.command, own, answer)
}

func (h *snapshotHost) Primary() *backend.Conn { return h.s.splitPrimary(&h.command) }

func (h *snapshotHost) Fail(e *packet.Error, fatal bool) { h.s.failSplit(&h.command, e, fatal) }

func (h *snapshotHost) Stopped() bool { return h.command.stopped() }
