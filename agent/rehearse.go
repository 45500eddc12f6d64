package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/rehearsal"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/drill"
)

// Rehearsed is what the agent's program adds to the rehearsal. A zero field leaves its checks out.
type Rehearsed struct {
	Secrets        map[string]func() (string, error) // by flag; all that only a failover or a clone reads
	BackupUser     string                            // of mariadb-backup, if it has an account of its own
	BackupPassword func() (string, error)
	Clone          func(context.Context) ([]api.Finding, error) // checks this host as a recipient or donor
	// These reach the agent at an address over a new connection, as failsafe and a clone would.
	Peer, Donor func(ctx context.Context, listen string) error
	// These replace Peer and Donor, and also know whose agent must answer.
	TryPeer, TryDonor func(context.Context, api.Peer) error
	// EndLockout is the shell command that restores zero's accounts on this host without a login.
	EndLockout string
}

// Rehearse adds checks to the agent's rehearsal. Call it before Run.
func (a *Agent) Rehearse(more Rehearsed) {
	either := func(try func(context.Context, api.Peer) error, at func(context.Context, string) error) func(context.Context, api.Peer) error {
		if try != nil || at == nil {
			return try
		}
		return func(ctx context.Context, p api.Peer) error { return at(ctx, p.Listen) }
	}
	a.rehearsal.Host = rehearsal.Host{
		Secrets: more.Secrets, BackupUser: more.BackupUser, BackupPassword: more.BackupPassword, Clone: more.Clone,
		Peer: either(more.TryPeer, more.Peer), Donor: either(more.TryDonor, more.Donor), EndLockout: more.EndLockout,
	}
}

func (a *Agent) wireRehearsal() {
	var accounts rehearsal.Accounts
	if db, own := a.cfg.Database.(*mysql.Server); own {
		accounts = mysql.AccountsOf(db)
	}
	a.rehearsal = rehearsal.New(rehearsal.Config{
		Address: a.db.Address(), Dir: a.cfg.DataDir, ServerConf: a.cfg.ServerConf, Database: unless[rehearsal.Database](a.lacks.rehearsal, a.db),
		Accounts: accounts, Every: a.cfg.RehearseEvery, Scene: a.scene, Switching: a.Switching,
	})
	a.loops = append(a.loops, a.AfterRenewal(a.rehearsal.Run))
}

func (a *Agent) scene() rehearsal.Scene {
	now := a.server.Status()
	archive := a.archive.Load()
	return rehearsal.Scene{
		BacksUp: a.cfg.CanBackup || archive != nil && underPolicy((*archive)()),
		State:   now.State, PID: now.PID, Grant: a.locator.Place().Grant, Routes: drill.Routes(a.contact.Link(), a.contact.Last().Voters),
		Retired: now.Dead || now.Unsupported || now.Clone.Runs() || mysql.ShuttingDown(now.Trouble),
	}
}
