package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/adminfence"
	"github.com/zerokeeper/zero/agent/internal/ownaccounts"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/internal/sqlcopy"
	"github.com/zerokeeper/zero/agent/internal/upstream"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// wireUpstream has the agent watch its group's source, and serve the orders about it.
func (a *Agent) wireUpstream(db *mysql.Server) {
	cfg := upstream.Config{Database: db, Dir: a.cfg.DataDir, Scene: a.upstreamScene, Changed: a.reconciler.Wake, CheckDump: sqlcopy.CheckAccount, Log: a.log}
	a.upstream = upstream.NewWatcher(cfg)
	saver := upstream.NewSaver(cfg)
	a.loops = append(a.loops, a.upstream.Run, saver.Run)
	Answer(a, api.SiteInspectSource, a.upstream.Inspect, "hostGroup", "source")
	Answer(a, api.SiteSaveExtra, saver.Save, "hostGroup")
}

func (a *Agent) upstreamScene() upstream.Scene {
	place, now := a.locator.Place(), a.server.Status()
	scene := upstream.Scene{
		Group: place.Group, Role: now.Memory.Site, Source: a.standby.Source(), State: now.State,
		Primary: place.Primary == a.db.Address() && !now.Clone.Suspended && !now.Empty,
	}
	for _, member := range place.Grant.Members {
		scene.Members = append(scene.Members, member.ServerID)
	}
	return scene
}

// KeepOwnAccounts has the agent undo what a standby's source does to dba and to users, which are zero's own (R51), and exempt
// users from a global max_user_connections. Both need a user in dba. On MariaDB the agent also makes read_only stop a replica's
// administrators, and retires metadata_lock_info. For those two, root without a password stands in for a missing user.
// Call KeepOwnAccounts before Run.
func KeepOwnAccounts(a *Agent, db *mysql.Server, dba mysql.DBA, users []string) {
	within := func(ctx context.Context, change func() error) error { return a.ownAccounts.Change(ctx, change) }
	admin := dba
	if admin.User == "" { // as the packages let it log in through the socket
		admin = mysql.DBA{User: "root", Password: func() (string, error) { return "", nil }}
	}
	fence := adminfence.New(adminfence.Config{Database: db, DBA: admin, Scene: a.adminScene, Within: within, Alarms: a.alarms, Log: a.log})
	a.loops = append(a.loops, fence.Run, func(ctx context.Context) { a.retireLockPlugin(ctx, db, admin) })
	if dba.User == "" {
		return
	}
	a.ownAccounts = ownaccounts.New(ownaccounts.Config{
		Database: db, DBA: dba, Users: users, Dir: a.cfg.DataDir, RoleLock: &a.roleLock, Log: a.log,
		Scene: func() ownaccounts.Scene {
			now := a.server.Status()
			r := now.State.Replication
			return ownaccounts.Scene{
				Standby: !now.Memory.Site.Writes(),
				Behind:  !now.State.Reachable || r != nil && (!r.Running() || r.SecondsBehind != 0),
				Away:    now.Dead || now.Empty || now.Clone.Suspended,
			}
		},
	})
	a.loops = append(a.loops, a.ownAccounts.Run, func(ctx context.Context) { a.keepOwnLimits(ctx, db, dba, users) })
}

func (a *Agent) adminScene() adminfence.Scene {
	now := a.server.Status()
	s, assigned := now.State, now.Memory.Role
	scene := adminfence.Scene{Reachable: s.Reachable && !now.Dead, Started: s.Started}
	if now.Seen.Flavor != mysql.MySQL && now.Memory.Flavor != api.FlavorMySQL && !now.Clone.Suspended {
		scene.DataDir = a.server.DataDir()
	}
	follows := s.Channel != nil || s.Replication != nil && assigned != rolestate.RolePrimary
	switch {
	case !scene.Reachable:
	case !s.ReadOnly && !follows && assigned != rolestate.RoleNotPrimary:
		scene.Role = adminfence.Primary
	case follows && s.ReadOnly, assigned == rolestate.RoleNotPrimary && s.ReadOnly && !a.Switching(): // a fence would stop to kill the session
		scene.Role = adminfence.Replica
	}
	return scene
}
