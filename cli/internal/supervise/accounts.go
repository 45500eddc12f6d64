package supervise

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/zerokeeper/zero/agent/clone"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
)

// Runs reports whether the agent with that data directory belongs to a supervisor.
func Runs(agentDir string) bool { return exists(Volume(filepath.Dir(agentDir)).controlSocket()) }

// resetOptions returns the server's arguments for the start that restoreAccounts has prepared.
func (c Config) resetOptions() []string {
	if script := c.managed("").ResetScript(); exists(script) {
		return []string{"--init-file=" + script}
	}
	return nil
}

// afterStart does what needs a server that answers.
func (s *supervisor) afterStart(ctx context.Context, server *child) {
	if err := s.restoreAccounts(ctx, server); err != nil && ctx.Err() == nil && server.runs() {
		s.Log.Error("zero's accounts were not checked or restored, which the server's next start tries again", "error", err)
	}
	if server.runs() {
		s.upgradeTables(ctx, server)
	}
}

// restoreAccounts gives a server that has started without the agent's account the accounts of the secrets. That happens after
// a dump of the database mysql was loaded, and with another fleet's backup. If root is refused too, the server must start again.
func (s *supervisor) restoreAccounts(ctx context.Context, server *child) error {
	managed, resumed := s.managed(""), s.resetOptions() != nil
	agent := dbserver.Admin{Socket: s.Volume.socket(), User: dbserver.AgentUser, Password: s.passwords().Agent}
	refusal := awaitLogin(ctx, server, agent)
	if now := s.passwords().Agent; now != agent.Password { // the keepers have sent it meanwhile
		agent.Password = now
		refusal = awaitLogin(ctx, server, agent)
	}
	if !resumed {
		if mysql.RefusalOf(refusal) != mysql.RefusedPassword {
			return refusal
		}
		if byClone, err := clone.RestoresAccounts(s.Volume.agentDir()); err != nil || byClone {
			return err
		}
		if err := managed.WriteReset(s.root()); err != nil { // with it, the next start resumes after a kill
			return fmt.Errorf("write the init_file that resets root: %w", err)
		}
		if rootOut, err := s.root().LockedOut(ctx); err != nil {
			return err
		} else if rootOut {
			s.Log.Warn("the server refuses the agent and root, and restarts to give root the password of the secrets")
			server.terminate(serverStopLimit) // it is read-only, because no agent has reached it since its start
			return nil
		}
	}
	s.Log.Warn("the server has lost zero's accounts, and gets them again")
	return errors.Join(managed.RestoreAccounts(context.WithoutCancel(ctx), s.root(), s.passwords()), managed.RemoveReset())
}
