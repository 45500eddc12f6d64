package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Equal GTIDs prove no equal data (R29). This file finds the servers whose GTIDs cannot be believed, and tells them from the good copies.

// errSourceBehind marks a replica that has more than its source, and is the good copy.
var errSourceBehind = errors.New("the primary lacks what this replica has received, and this replica keeps its data")

// fork returns the position after which the server's binary log is not the group's history.
func (st Start) fork(now health.Status) (at gtid.Set, forked bool) {
	if st.rewound && st.started == now.State.Started && !now.Memory.Admits(now.State) {
		return gtid.Set{}, true
	}
	return storedFork(now.Memory, now.State)
}

// storedFork returns the position after which the server has logged transactions under reused GTIDs. An unreadable position
// counts as a fork before the first transaction.
func storedFork(m rolestate.Memory, s mysql.State) (at gtid.Set, forked bool) {
	if !m.Forked {
		return gtid.Set{}, false
	}
	at, err := gtid.Parse(m.Fork)
	if err != nil {
		return gtid.Set{}, true
	}
	now, err := gtid.Parse(s.GTIDBinlogPos)
	return at, err != nil || !at.Covers(now)
}

// sourceState returns what a source has. It leaves out the GTIDs that name other transactions on this server, so that
// those count as errant: GTIDs that this server reused while it was behind, and GTIDs that an operator gave up.
func (f *Follower) sourceState(ctx context.Context, source mysql.Source) (string, error) {
	if start, now := f.Restarts.now(); now.OnMySQL() {
		text, err := f.Database.SourceState(ctx, source)
		if err != nil {
			return "", err
		}
		return f.believable(text, start, now)
	}
	text, err := f.Database.SourceState(ctx, source)
	kept, givenUp := f.givenUp()
	start, now := f.Restarts.now()
	s := now.State
	at, forked := start.fork(now)
	ahead := start.ahead && start.started == s.Started && s.Replication == nil && !now.Memory.Admits(s)
	if err != nil || !forked && !ahead && givenUp.Empty() {
		return text, err
	}
	state, err1 := gtid.ParseState(text)
	ids, err2 := state.IDs()
	if err := cmp.Or(err1, err2); err != nil {
		return "", err
	}
	if ahead && lostOwnWrites(s, state) {
		f.Alarms.SetWarning(finding.DataRewound, "its binary log lost transactions that its data files may hold, because sync_binlog was not 1: "+
			"set sync_binlog=1, and rebuild it")
		at, forked = gtid.Set{}, true
	}
	for i, id := range ids {
		if waived := givenUp.Last(id.Domain); waived.Seq != 0 && id.Seq > waived.Seq { // the source has skipped them
			id.Seq = kept.Last(id.Domain).Seq
		}
		if forked && id.Server == s.ServerID {
			id.Seq = min(id.Seq, at.Last(id.Domain).Seq)
		}
		ids[i] = id
	}
	return gtid.StateOf(ids...).String(), nil // entries at 0 stay, because Follow takes an empty state for an unknown one
}

// lostOwnWrites reports whether a source has transactions of this server that the server's GTIDs lack.
// An unreadable state counts as such a loss.
func lostOwnWrites(s mysql.State, source gtid.Set) bool {
	return !source.Minus(convert.Executed(s)).From(s.Origin()).Empty()
}

// givenUp returns the position that an operator's reopening kept. waived has the end of the given-up transactions, for each
// domain in which this replica stands among them.
func (f *Follower) givenUp() (kept, waived gtid.Set) {
	grants := f.Keepers.Grants()
	if len(grants) == 0 || grants[0].Admission == nil {
		return gtid.Set{}, gtid.Set{}
	}
	kept, err1 := gtid.Parse(grants[0].Admission.Kept)
	waived, err2 := gtid.Parse(grants[0].Admission.Waived)
	has, err3 := gtid.Parse(f.Server.State().GTIDSlavePos)
	waived = waived.Drop(func(last gtid.ID) bool {
		seq := has.Last(last.Domain).Seq
		return seq <= kept.Last(last.Domain).Seq || seq > last.Seq
	})
	if err := cmp.Or(err1, err2, err3, waived.Err()); err != nil {
		f.Log.Warn("the transactions that an operator gave up cannot be read: only the primary refuses a position among them", "error", err)
		return gtid.Set{}, gtid.Set{}
	}
	return kept, waived
}

// sourceBehind returns errSourceBehind if the primary lacks what this replica received from it in this reign (R29). Such a
// replica is not errant. Transactions of other origins count only while the keepers vouch for no process of the primary,
// because a failover may have given them up.
func (f *Follower) sourceBehind(ctx context.Context, source mysql.Source) error {
	grants, now := f.Keepers.Grants(), f.Server.Status()
	if len(grants) == 0 || grants[0].Admission == nil {
		return nil // older keepers would never resolve the case
	}
	received := now.HighWater.Without(now.State.Origin())
	if grants[0].Admission.Started != 0 && !received.IsMySQL() { // on MySQL the mark has only what the primary sent
		received = received.From(grants[0].Primary.ServerID)
	}
	if received.Empty() {
		return nil
	}
	text, err := f.Database.SourceState(ctx, source)
	if err != nil {
		return fmt.Errorf("it may be errant, and the primary does not say what it has: %w", err)
	}
	state, err := gtid.ParseState(text)
	missing := received.State().Minus(state)
	if err := cmp.Or(err, missing.Err()); err != nil || missing.Empty() {
		return err
	}
	return fmt.Errorf("%w: %s", errSourceBehind, received)
}
