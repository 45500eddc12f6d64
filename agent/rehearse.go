package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/rehearsal"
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
}

// Rehearse adds checks to the agent's rehearsal. Call it before Run.
func (a *Agent) Rehearse(more Rehearsed) { a.rehearsal.Host = rehearsal.Host(more) }

func (a *Agent) wireRehearsal() {
	a.rehearsal = rehearsal.New(rehearsal.Config{
		Address: a.db.Address(), Dir: a.cfg.DataDir, ServerConf: a.cfg.ServerConf, Database: optional[rehearsal.Database](a.db),
		Every: a.cfg.RehearseEvery, Scene: a.scene, Switching: a.Switching,
	})
	a.loops = append(a.loops, a.rehearsal.Run)
}

func (a *Agent) scene() rehearsal.Scene {
	now := a.server.Status()
	a.mu.Lock()
	link := a.link
	a.mu.Unlock()
	return rehearsal.Scene{
		State: now.State, PID: now.PID, Grant: a.place().grant, Retired: now.Dead || now.Unsupported || now.Clone.Runs(),
		Routes: drill.Routes(link, a.contact.last().voters),
	}
}
