package replication

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/agent/mysql"
)

// Equal GTIDs prove no equal data (R29). This file finds the servers whose GTIDs cannot be believed, and tells them from the good copies.

// errSourceBehind marks a replica that has more than its source, and is the good copy.
var errSourceBehind = errors.New("the primary lacks what this replica has received, and this replica keeps its data")

// fork returns the position after which the server's binary log is not the group's history.
func (st Start) fork(now health.Status) (at mysql.GTIDPos, forked bool) {
	if st.rewound && st.started == now.State.Started && !now.Memory.Admits(now.State) {
		return nil, true
	}
	return storedFork(now.Memory, now.State)
}

// storedFork returns the position after which the server has logged transactions under reused GTIDs.
func storedFork(m memory.Memory, s mysql.State) (at mysql.GTIDPos, forked bool) {
	if !m.Forked {
		return nil, false
	}
	at, err1 := mysql.ParseGTIDPos(m.Fork)
	now, err2 := mysql.ParseGTIDPos(s.GTIDBinlogPos)
	return at, err1 != nil || err2 != nil || !at.Covers(now)
}

// sourceState returns what a source has. It leaves out the GTIDs that name other transactions on this server, so that
// those count as errant: GTIDs that this server reused while it was behind, and GTIDs that an operator gave up.
func (f *Follower) sourceState(ctx context.Context, source mysql.Source) (string, error) {
	text, err := f.Database.SourceState(ctx, source)
	kept, givenUp := f.givenUp()
	start, now := f.Restarts.now()
	s := now.State
	at, forked := start.fork(now)
	ahead := start.ahead && start.started == s.Started && s.Replication == nil && !now.Memory.Admits(s)
	if err != nil || !forked && !ahead && len(givenUp) == 0 {
		return text, err
	}
	state, err := mysql.ParseGTIDState(text)
	if ahead && lostOwnWrites(s, state) {
		f.Alarms.SetWarning(topicRewound, "its binary log lost transactions that its data files may hold, because sync_binlog was not 1: set sync_binlog=1, and rebuild it")
		at, forked = nil, true
	}
	for origin, seq := range state {
		if waived, ok := givenUp[origin.Domain]; ok && seq > waived.Seq { // the source has skipped them
			seq = kept[origin.Domain].Seq
		}
		if forked && origin.Server == s.ServerID {
			seq = min(seq, at[origin.Domain].Seq)
		}
		state[origin] = seq
	}
	return state.String(), err // entries at 0 stay, because Follow takes an empty state for an unknown one
}

// lostOwnWrites reports whether a source has transactions of this server that the server's GTIDs lack.
func lostOwnWrites(s mysql.State, source mysql.GTIDState) bool {
	mine, err := s.Executed()
	return err != nil || slices.ContainsFunc(mysql.Errant(source, mine), func(g mysql.GTID) bool { return g.Server == s.ServerID })
}

// givenUp returns the position that an operator's reopening kept. waived has the end of the given-up transactions, for each
// domain in which this replica stands among them.
func (f *Follower) givenUp() (kept, waived mysql.GTIDPos) {
	grants := f.Keepers.Grants()
	if len(grants) == 0 || grants[0].Admission == nil {
		return nil, nil
	}
	kept, err1 := mysql.ParseGTIDPos(grants[0].Admission.Kept)
	waived, err2 := mysql.ParseGTIDPos(grants[0].Admission.Waived)
	has, err3 := mysql.ParseGTIDPos(f.Server.State().GTIDSlavePos)
	if errors.Join(err1, err2, err3) != nil {
		return nil, nil // the primary itself refuses a position in its gap
	}
	maps.DeleteFunc(waived, func(domain uint32, last mysql.GTID) bool {
		return has[domain].Seq <= kept[domain].Seq || has[domain].Seq > last.Seq
	})
	return kept, waived
}

// sourceBehind returns errSourceBehind if the primary lacks what this replica received from it in this reign (R29). Such a
// replica is not errant. Transactions of other origins count only while the keepers vouch for no process of the primary,
// because a failover may have given them up.
func (f *Follower) sourceBehind(ctx context.Context, source mysql.Source) error {
	grants, now := f.Keepers.Grants(), f.Server.Status()
	received, own := maps.Clone(now.HighWater), now.State.ServerID
	if len(grants) == 0 || grants[0].Admission == nil {
		return nil // older keepers would never resolve the case
	}
	maps.DeleteFunc(received, func(_ uint32, g mysql.GTID) bool {
		return g.Server == own || grants[0].Admission.Started != 0 && strconv.FormatUint(uint64(g.Server), 10) != grants[0].Primary.ServerID
	})
	if len(received) == 0 {
		return nil
	}
	text, err := f.Database.SourceState(ctx, source)
	if err != nil {
		return fmt.Errorf("the primary refuses this replica's position, and does not say what it has: %w", err)
	}
	state, err := mysql.ParseGTIDState(text)
	if err != nil {
		return err
	}
	for _, g := range received {
		if state[mysql.Origin{Domain: g.Domain, Server: g.Server}] < g.Seq {
			return fmt.Errorf("%w: %s", errSourceBehind, received)
		}
	}
	return nil
}
