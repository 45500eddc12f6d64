package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/gtid"
)

// MariaDB's strict mode stops an errant replica. MySQL lets it follow and acknowledge without an error, and a later
// promotion spreads its rows. So the agent compares the sets itself: before every follow, and at every heartbeat.

// vet compares a MySQL server with the source that it is about to follow, and notes the source's set in source.
// The cached state is enough for a pass, because the database compares again. Only a new reading can refuse.
func (f *Follower) vet(ctx context.Context, source *mysql.Source) (err error) {
	s := f.Server.State()
	defer func() { // a server that cannot follow the new primary must not go on acknowledging to the old one
		if r := s.Replication; err != nil && r.ReceiverRuns() && r.Source() != addressOf(*source) && !source.Known {
			_, unstopped := f.Database.StopReceiving(ctx)
			err = errors.Join(err, unstopped)
		}
	}()
	err = f.vetAt(ctx, s, source)
	if s.Reachable && source.GTIDState != "" && err == nil || err != nil && !needsRebuild(err) {
		return err
	}
	if s, err = f.Server.Probe(ctx); err != nil {
		return err
	}
	return f.vetAt(ctx, s, source)
}

// vetAt fails if the replica in state s has transactions that its source lacks, or has lost some of its own. It reads the
// source's GTID set after s, because a transaction received between the two readings would otherwise seem errant.
func (f *Follower) vetAt(ctx context.Context, s mysql.State, source *mysql.Source) (err error) {
	if source.GTIDState, err = f.sourceState(ctx, *source); err != nil {
		return fmt.Errorf("this server is not compared with its source yet: %w", err)
	}
	errant, err := errantsOf(s, source.GTIDState)
	if err != nil {
		return err
	}
	if !errant.Empty() {
		return &mysql.ErrantError{Set: errant}
	}
	theirs, err := gtid.ParseState(source.GTIDState)
	if lost := theirs.From(s.Origin()).Minus(convert.Executed(s)); err == nil && !lost.Empty() {
		return fmt.Errorf("%w: this server has lost its own transactions %s, and MySQL drops those when it receives them", mysql.ErrPurged, lost)
	}
	return err
}

// onPrimary is what the primary is known to have of a MySQL replica's transactions.
type onPrimary struct {
	source  string
	started int64 // the replica's process
	set     gtid.Set
	failed  time.Time // when the primary last did not answer
	until   time.Time // zero, or when set expires because it has a FLUSH that the primary has not adopted
}

// vouchPause is the time between two questions to a primary that does not answer them.
const vouchPause = 5 * time.Second

// StopErrant stops the receiver of a MySQL replica with transactions that the primary lacks, and reports whether it did.
// It asks the primary only if the replica has executed something that it has not retrieved from there.
func (f *Follower) StopErrant(ctx context.Context, primary api.Datasource, s mysql.State) (stopped bool) {
	source, err := convert.Source(primary)
	r := s.Replication
	if err != nil || s.Flavor != mysql.MySQL || r == nil || r.Source() != primary.Address || !r.Receiving() {
		return false
	}
	if f.onPrimary.source != primary.Address || f.onPrimary.started != s.Started || !f.onPrimary.until.IsZero() && f.Now().After(f.onPrimary.until) {
		f.onPrimary = onPrimary{source: primary.Address, started: s.Started}
	}
	retrieved, _ := gtid.Parse(r.Retrieved) // an unknown set covers nothing
	if f.onPrimary.set.Union(retrieved).Covers(convert.Executed(s)) || f.Now().Sub(f.onPrimary.failed) < vouchPause {
		return false
	}
	source.GTIDState, err = f.sourceState(ctx, source)
	errant, unreadable := errantsOf(s, source.GTIDState)
	if err = cmp.Or(err, unreadable); err == nil && !errant.Empty() {
		err = f.sourceBehind(ctx, source)
	}
	if err != nil {
		f.uncompared(ctx, err)
		return false
	}
	f.Alarms.SetWarning(finding.GTIDsUnreadable, "")
	if errant.Empty() {
		f.onPrimary.set, f.onPrimary.until = convert.Executed(s), time.Time{}
		if own := f.onPrimary.set.From(s.Origin()); !own.Empty() {
			f.Vouch(own)
		}
		return false
	}
	kept := f.takeBack(ctx, source)
	switch {
	case kept == nil || errors.Is(kept, mysql.ErrNoErrants) || ctx.Err() != nil:
		return false // the next heartbeat compares again
	case errors.Is(kept, ErrUnadopted): // one FLUSH on every replica would stop all writes for as long as no keeper leads
		f.onPrimary.set, f.onPrimary.until = convert.Executed(s), f.Now().Add(adoptionPause)
		return false
	}
	f.stopErrant(ctx, s, source, notTakenBack(&mysql.ErrantError{Set: errant}, kept))
	return true
}

// uncompared notes that the primary gave no answer to compare with. Only a refusal deserves a finding: a primary that is
// gone or behind has its own.
func (f *Follower) uncompared(ctx context.Context, err error) {
	if ctx.Err() != nil {
		return // an order has taken the role lock
	}
	f.onPrimary.failed = f.Now()
	if mysql.Answered(err) || errors.Is(err, mysql.ErrLogin) || errors.Is(err, gtid.ErrSyntax) || errors.Is(err, gtid.ErrMixed) {
		f.Alarms.SetWarning(finding.GTIDsUnreadable, "its GTIDs cannot be compared with the primary's: "+err.Error())
	}
	f.Log.Debug("whether the primary has all that this server has is not known", "error", err)
}

func (f *Follower) stopErrant(ctx context.Context, s mysql.State, source mysql.Source, why error) {
	f.cannotFollow(source, why)
	f.Keepers.Hurry()
	defer f.Server.Recheck()
	if _, err := f.Database.StopReceiving(ctx); err != nil {
		f.Log.Error("an errant replica still receives, and may acknowledge", "datasource", f.Address, "error", err)
		return
	}
	f.Log.Warn("stopped the receiver: an errant replica must not acknowledge", "datasource", f.Address)
	f.markErrant(ctx, s, source, why)
}
