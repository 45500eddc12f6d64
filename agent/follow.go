package agent

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// repairs is an optional part of Database, which mysql.Server implements.
type repairs interface {
	// Replicates reports whether the source of r is that server, whatever its name.
	Replicates(ctx context.Context, r *mysql.Replication, source mysql.Source) (bool, error)
	// TakeBack makes the server forget errant transactions without data.
	TakeBack(ctx context.Context, sourceState string) error
	// ReleaseApplier stops a replica's applier from waiting for acknowledgements.
	ReleaseApplier(ctx context.Context) error
}

// followSafely follows source unless the server has errant data. In that case it saves the errant transactions to files
// and leaves the server for a rebuild.
func (a *Agent) followSafely(ctx context.Context, source mysql.Source) (mysql.Following, error) {
	if _, givenUp := a.givenUp(); a.server.State().Replication == nil || len(givenUp) > 0 { // on a replica, transactions arriving meanwhile would seem errant
		state, err := a.sourceState(ctx, source)
		if err != nil {
			a.log.Debug("the source does not say what it has; it will refuse what it lacks", "error", err)
		} else {
			source.GTIDState = state
		}
	}
	result, err := a.db.Follow(ctx, source)
	if errors.Is(err, mysql.ErrErrant) || errors.Is(err, mysql.ErrPurged) {
		if behind := a.sourceBehind(ctx, source); behind != nil {
			return result, behind
		}
	}
	if errors.Is(err, mysql.ErrErrant) {
		if kept := a.takeBack(ctx, source); kept != nil {
			err = notTakenBack(err, kept)
		} else {
			source.GTIDState = "" // takeBack has compared the states
			result, err = a.db.Follow(ctx, source)
		}
	}
	switch {
	case err == nil:
		a.acquit()
	case errors.Is(err, mysql.ErrErrant), errors.Is(err, mysql.ErrPurged):
		a.condemn(ctx, a.server.State(), source, err)
		a.cannotFollow(source, err)
	}
	return result, err
}

// recognises reports whether a replica's source is the primary under another name. A different server_id rules that out
// without a query.
func (a *Agent) recognises(ctx context.Context, r *mysql.Replication, primary api.Datasource) (bool, error) {
	db, able := a.db.(repairs)
	source, err := convert.Source(primary)
	if err != nil || !able || r == nil || r.Source() == primary.Address {
		return false, err
	}
	if r.SourceServerID != 0 && primary.ServerID != "" && strconv.FormatUint(uint64(r.SourceServerID), 10) != primary.ServerID {
		return false, nil
	}
	return db.Replicates(ctx, r, source)
}

// renamed judges a replica whose source's name differs from the primary's. If both are one server, the replica moves to
// the configured name, which keepers compare.
func (a *Agent) renamed(ctx context.Context, v verdict, primary api.Datasource, s mysql.State) (verdict, error) {
	known, err := a.recognises(ctx, s.Replication, primary)
	if known {
		a.log.Info("replication was set up with another name for the primary", "name", s.Replication.Source(), "primary", primary.Address)
		return verdict{do: follow}, nil
	}
	v.do = nothing
	if err != nil {
		a.alarms.SetUnfit(v.alarm + "; whether they are one server cannot be seen from here: " + err.Error())
	}
	return v, err
}

// keepApplying fixes two causes of stalled replication. The applier may be waiting for acknowledgements, or a local
// write may clash with the primary's next write.
func (a *Agent) keepApplying(ctx context.Context, primary api.Datasource, s mysql.State) {
	if db, able := a.db.(repairs); able && s.Replication != nil && s.SemiSync.SourceEnabled {
		if err := db.ReleaseApplier(ctx); err != nil {
			a.log.Warn("this replica waits for acknowledgements of what it applies", "error", err)
			return
		}
		a.server.Acted(func(s *mysql.State) {
			s.SemiSync.SourceEnabled, s.SemiSync.SourceActive, s.SemiSync.WaitSessions = false, false, 0
		})
		a.log.Warn("this replica was a semi-sync source, and waited for acknowledgements of what it applied: turned off. Set rpl_semi_sync_master_enabled=0 in my.cnf", "datasource", a.db.Address())
	}
	source, err := convert.Source(primary)
	if err != nil || !s.OwnWrites() || s.Replication.IORunning != "Yes" {
		return
	}
	if err := a.takeBack(ctx, source); err == nil {
		a.server.Recheck()
	}
}

// refusal caches a failure of takeBack.
type refusal struct {
	of  judged
	why error
	at  time.Time
}

// takeBackPause is the time between two attempts of takeBack after a failure that may pass.
const takeBackPause = 30 * time.Second

// stands reports whether another attempt is pointless for now. Only errant data is a permanent cause.
func (r refusal) stands(now judged) bool {
	return r.of == now && (errors.Is(r.why, mysql.ErrErrantData) || time.Since(r.at) < takeBackPause)
}

// takeBack removes errant transactions without data. It caches a failure, because each attempt reads the binary log.
func (a *Agent) takeBack(ctx context.Context, source mysql.Source) error {
	db, able := a.db.(repairs)
	if !able {
		return errors.ErrUnsupported
	}
	s, err := a.server.Probe(ctx)
	if err != nil {
		return err
	}
	now := judgedAs(s, source)
	a.mu.Lock()
	kept := a.kept
	a.mu.Unlock()
	if kept.stands(now) {
		return kept.why
	}
	state, err := a.sourceState(ctx, source)
	if err != nil {
		return err
	}
	if err = db.TakeBack(ctx, state); errors.Is(err, mysql.ErrNoErrants) {
		return err // the server was still becoming a replica; the next check is accurate
	}
	if err != nil && ctx.Err() == nil {
		a.log.Warn("could not take back the transactions that the source lacks", "error", err)
		a.mu.Lock()
		a.kept = refusal{now, err, time.Now()}
		a.mu.Unlock()
	}
	return err
}
