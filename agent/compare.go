package agent

import (
	"context"
	"time"

	comparing "github.com/zerokeeper/zero/agent/internal/compare"
	"github.com/zerokeeper/zero/agent/internal/recenttables"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// PrimaryChecksums returns the function with which a drill reads the checksums of the group's primary. db is a's Config.Database.
func PrimaryChecksums(a *Agent, db *mysql.Server) func(context.Context, time.Duration) (*comparing.Sample, error) {
	return func(ctx context.Context, limit time.Duration) (*comparing.Sample, error) {
		return comparing.TakeSample(ctx, mysql.AccountsOf(db), a.locator.Place().Primary, limit)
	}
}

// serveComparisons lets the keepers order comparisons, if the agent has a real server.
func (a *Agent) serveComparisons() {
	db, own := a.cfg.Database.(*mysql.Server)
	if !own {
		return
	}
	engine := &comparing.Engine{Logins: mysql.AccountsOf(db), Permit: func(r api.CompareRequest) error {
		switch p := a.locator.Place(); {
		case p.Switching():
			return api.Errorf(api.NotReady, "the comparison gives way to a switch of %s", p.Group)
		case p.Group != r.HostGroup || p.Primary != r.Primary || r.Primary != db.Address():
			return api.Errorf(api.NotReady, "%s is not the primary of %s, as far as its agent knows", db.Address(), r.HostGroup)
		}
		return nil
	}}
	looks := &comparing.Engine{Logins: engine.Logins, Permit: engine.Permit} // a hand-over must not wait for a long comparison
	Answer(a, api.CompareDatasource, func(ctx context.Context, r api.CompareRequest) (api.CompareAnswer, error) {
		if r.Unlogged != nil {
			return looks.Compare(ctx, r)
		}
		return engine.Compare(ctx, r)
	}, "hostGroup", "primary", "replicas")
	Answer(a, api.RecentTablesFetch, func(ctx context.Context, r api.RecentTablesRequest) (api.RecentTables, error) {
		return recenttables.Tables(ctx, db, r)
	})
}

// watchTables has the tables opened after each start of the server, if that is a real one.
func (a *Agent) watchTables() {
	db, own := a.cfg.Database.(*mysql.Server)
	if !own {
		return
	}
	tables := &comparing.Opener{Logins: mysql.AccountsOf(db), Address: db.Address()}
	a.loops = append(a.loops, func(ctx context.Context) {
		a.clients.WatchTables(ctx, tables, func() mysql.State { return a.server.Status().State })
	})
}
