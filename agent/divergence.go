package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/mysql"
)

// Equal GTIDs prove no equal data (R29). This file finds the servers whose GTIDs cannot be believed, and tells them from the good copies.

// errSourceBehind marks a replica that has more than its source, and is the good copy.
var errSourceBehind = errors.New("the primary lacks what this replica has received, and this replica keeps its data")

// dataBehindLog reports whether a restarted primary may lack rows that its GTIDs claim, and sets the alarm.
func (a *Agent) dataBehindLog(ctx context.Context, db restarter, s mysql.State) bool {
	if a.redo.Rewound(s) {
		a.alarms.SetWarning(warnRewound, "its data files are older than its binary log, so it lacks rows that its GTIDs claim: put the current files back, or rebuild it after a failover")
		return true
	}
	if a.redo.CrashLoses(s, a.boot) {
		if crashed, err := db.Crashed(ctx); crashed || err != nil { // unknown is not clean
			a.alarms.SetWarning(warnRewound, "its data files may be older than its binary log, because it crashed with innodb_flush_log_at_trx_commit="+a.redo.Policy+": set that to 1, and rebuild it after a failover")
			return true
		}
	}
	a.alarms.SetWarning(warnRewound, "")
	return false
}

// keepRedo stores an admitted primary's place in its logs. A replica has none, because a clone replaces its redo log.
func (a *Agent) keepRedo(s mysql.State, admitted bool) {
	var now replication.Redo
	switch {
	case s.Replication != nil:
	case admitted:
		now = replication.Redo{Flushed: s.RedoFlushed, Position: s.GTIDBinlogPos, Applied: s.GTIDSlavePos, Unsynced: s.SyncBinlog != 1, Current: s.RedoCurrent, Policy: s.RedoPolicy, Boot: a.boot}
	default:
		return
	}
	if now == a.redo || now.Flushed == 0 && a.redo.Flushed == 0 {
		return
	}
	a.redo = now
	if err := memory.WriteUnsynced(replication.RedoFile(a.cfg.DataDir), now); err != nil {
		a.log.Debug("the next agent process will know an older place in the redo log", "error", err)
	}
}

// forkOf returns the position after which the server's binary log is not the group's history. The caller holds mu.
func (a *Agent) forkOf(s mysql.State) (at mysql.GTIDPos, forked bool) {
	if a.restart.rewound && a.restart.started == s.Started && !a.memory.Get().Admits(s) {
		return nil, true
	}
	return fork(a.memory.Get(), s)
}

// fork returns the position after which the server has logged transactions under reused GTIDs.
func fork(m memory.Memory, s mysql.State) (at mysql.GTIDPos, forked bool) {
	if !m.Forked {
		return nil, false
	}
	at, err1 := mysql.ParseGTIDPos(m.Fork)
	now, err2 := mysql.ParseGTIDPos(s.GTIDBinlogPos)
	return at, err1 != nil || err2 != nil || !at.Covers(now)
}

// sourceState returns what a source has. It leaves out the GTIDs that name other transactions on this server, so that
// those count as errant: GTIDs that this server reused while it was behind, and GTIDs that an operator gave up.
func (a *Agent) sourceState(ctx context.Context, source mysql.Source) (string, error) {
	text, err := a.db.SourceState(ctx, source)
	kept, givenUp := a.givenUp()
	a.mu.Lock()
	s := a.server.State()
	at, forked := a.forkOf(s)
	ahead := a.restart.ahead && a.restart.started == s.Started && s.Replication == nil && !a.memory.Get().Admits(s)
	a.mu.Unlock()
	if err != nil || !forked && !ahead && len(givenUp) == 0 {
		return text, err
	}
	state, err := mysql.ParseGTIDState(text)
	if ahead && lostOwnWrites(s, state) {
		a.alarms.SetWarning(warnRewound, "its binary log lost transactions that its data files may hold, because sync_binlog was not 1: set sync_binlog=1, and rebuild it")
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
func (a *Agent) givenUp() (kept, waived mysql.GTIDPos) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.contact.Grants()) == 0 || a.contact.Grants()[0].Admission == nil {
		return nil, nil
	}
	kept, err1 := mysql.ParseGTIDPos(a.contact.Grants()[0].Admission.Kept)
	waived, err2 := mysql.ParseGTIDPos(a.contact.Grants()[0].Admission.Waived)
	has, err3 := mysql.ParseGTIDPos(a.server.State().GTIDSlavePos)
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
func (a *Agent) sourceBehind(ctx context.Context, source mysql.Source) error {
	a.mu.Lock()
	received, grants, own := maps.Clone(a.memory.HighWater()), a.contact.Grants(), a.server.State().ServerID
	a.mu.Unlock()
	if len(grants) == 0 || grants[0].Admission == nil {
		return nil // older keepers would never resolve the case
	}
	maps.DeleteFunc(received, func(_ uint32, g mysql.GTID) bool {
		return g.Server == own || grants[0].Admission.Started != 0 && strconv.FormatUint(uint64(g.Server), 10) != grants[0].Primary.ServerID
	})
	if len(received) == 0 {
		return nil
	}
	text, err := a.db.SourceState(ctx, source)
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
