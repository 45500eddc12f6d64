package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/backuplock"
	"github.com/zerokeeper/zero/agent/internal/restarter"
	"github.com/zerokeeper/zero/transport/api"
)

// ErrSwitch is why a context of Lend ends when the server's role is about to change.
var ErrSwitch = backuplock.ErrSwitch

// Lend allows a copy of the server's data until done is called. The copy must release its locks as soon as the returned
// context ends. Lend refuses an unfit server, and every server during a switch.
func (a *Agent) Lend(ctx context.Context) (_ context.Context, done func(), err error) {
	return a.backups.Begin(ctx)
}

// MayReplace asks the keepers whether the clone id may replace this server's data, and returns the donor. An empty
// donor lets the keepers choose. The result is zero for an external donor, and for a server outside every host group.
func (a *Agent) MayReplace(ctx context.Context, id, donor string, external bool) (api.Peer, error) {
	return a.suspender.MayReplace(ctx, id, donor, external)
}

// MayDonate asks the keepers whether they have permitted the clone id from this server to the datasource recipient.
// It waits up to permitWait for a leader.
func (a *Agent) MayDonate(ctx context.Context, id, recipient string) error {
	return a.suspender.MayDonate(ctx, id, recipient)
}

// MayDelete asks the keepers whether the clone id may delete the server's data, which has the GTIDs executed, before it copies.
func (a *Agent) MayDelete(ctx context.Context, id, executed string) error {
	return a.suspender.MayDelete(ctx, id, executed)
}

// SetDeleted says whether a clone has deleted the server's data. The server then counts as empty, even while it is down.
func (a *Agent) SetDeleted(on bool) { a.server.SetDeleted(on) }

// SetCloning marks the server as the recipient of a clone. A recipient is no candidate and no donor.
func (a *Agent) SetCloning(on bool) {
	a.suspender.SetCloning(on)
}

// Suspend leaves the server to the clone id until resume is called. Meanwhile the agent refuses orders, and only stores
// grants. The lease is still enforced.
//
// With check, Suspend first waits up to a minute until the server may stop. Only the recovery of an interrupted clone
// omits the check.
func (a *Agent) Suspend(ctx context.Context, id string, check bool) (resume func(), err error) {
	if check {
		a.tuner.Settle(ctx)
	}
	return a.suspender.Suspend(ctx, id, check)
}

// Rejoin makes a suspended server with new data follow the primary, and ends the alarms about the old data. The server
// acknowledges nothing before the keepers record it (R20). A failure may be retried.
//
// The clone may still be undone, so the files about the old data stay. Package clone clears them after its commit.
func (a *Agent) Rejoin(ctx context.Context) error {
	return a.suspender.Rejoin(ctx)
}

// SuspendForRewind leaves the server to a rewind until resume is called. Meanwhile the agent refuses orders, makes the server
// neither writable nor a replica, archives nothing, and draws no conclusion from the server's restarts.
//
// The server must be read-only, and stamp must be current (R8). Only the recovery of an interrupted rewind passes no stamp.
func (a *Agent) SuspendForRewind(ctx context.Context, stamp *api.Stamp) (resume func(), err error) {
	return a.suspender.SuspendForRewind(ctx, stamp)
}

// AdmitRewound forgets what the agent knows about the abandoned data, and admits the running process as the primary (R29).
// The keepers have committed the rewind, so no replica's position counts against the server. The agent is suspended.
func (a *Agent) AdmitRewound(ctx context.Context) error {
	return a.suspender.AdmitRewound(ctx)
}

// ServeRestarts lets the keepers order restarts of the server. restart stops the server in dataDir if it runs, and starts
// it. The agent also uses it after an aborted crash recovery. Call ServeRestarts before Run.
//
// A restart that the previous process left unfinished is done again, because its server may be down or still stopping.
func (a *Agent) ServeRestarts(restart func(ctx context.Context, dataDir string) error) {
	r := restarter.New(restarter.Config{
		Address: a.db.Address(), Dir: a.cfg.DataDir, Restart: a.restartServer, Server: a.server, Suspender: a.suspender, Backups: a.backups,
		Reports: &a.reports, Hurry: a.contact.Hurry, Grants: a.contact.Grants, Log: a.log,
	})
	a.aborted.Restart = restart
	Serve(a, api.RestartDatasource, r.Accept, "id")
	a.loops = append(a.loops, r.Run)
}
