package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/gtid"
)

// refusedAt holds the positions at which a server could not follow a source, because of errant or purged transactions.
type refusedAt struct {
	binlog, slave string
	source        string // address
}

func refusedPositions(s mysql.State, source mysql.Source) refusedAt {
	return refusedAt{s.GTIDBinlogState, s.GTIDSlavePos, addressOf(source)}
}

func addressOf(source mysql.Source) string {
	return net.JoinHostPort(source.Host, strconv.Itoa(int(source.Port)))
}

// Errant is why the server could not follow. The zero value means that it could.
type Errant struct {
	refusedAt
	rebuild string // why only a rebuild helps; empty: undecided
	unsaved bool   // the server may have errant transactions of which no copy exists
	copy    string // where the last attempt saved them
	copies  int    // attempts to save the errant transactions since the server last followed
	saved   string // the errant GTIDs of a MySQL server that a complete copy has
	routine bool   // they are the commits of a replaced MySQL primary, for which no client has got an OK
}

// OwnWrites returns the copy of the writes that somebody has made on this server alone, or "".
func (e Errant) OwnWrites() string {
	if e.routine {
		return ""
	}
	return e.copy
}

// Hold returns the state, which cannot change before release.
func (f *Follower) Hold() (_ Errant, release func()) {
	f.mu.Lock()
	return f.errant, f.mu.Unlock
}

// Rebuild returns why the server needs a rebuild, or "". unsaved means that a rebuild may lose errant transactions.
func (e Errant) Rebuild(now health.Status) (why string, unsaved bool) {
	s := now.State
	// An operator may be repairing the server. New data or another primary needs a new judgement.
	changed := s.GTIDBinlogState != e.binlog || s.GTIDSlavePos != e.slave || s.Replication != nil && s.Replication.Running()
	emptied := s.Flavor == mysql.MySQL && s.GTIDBinlogState == "" // by a clone that failed
	if s.Reachable && emptied {                                   // no primary can take such a server back
		return e.rebuild, e.unsaved
	}
	if e.source != now.Memory.Primary || s.Reachable && changed {
		return "", false
	}
	return e.rebuild, e.unsaved
}

// maxCopies keeps a server that goes on writing from filling the agent's disk with copies of its binary logs.
const maxCopies = 3

// errUndecided marks errant transactions that may be harmless. They bar a promotion, but justify no rebuild.
var errUndecided = errors.New("whether they carry data is not known yet")

// notTakenBack adds takeBack's failure to the error about errant transactions. Only known causes count as permanent,
// because a rebuild may be automatic.
func notTakenBack(errant, why error) error {
	for _, permanent := range []error{mysql.ErrErrantData, mysql.ErrErrant, mysql.ErrNoErrants, errors.ErrUnsupported} {
		if errors.Is(why, permanent) {
			return fmt.Errorf("%w; %w", errant, why)
		}
	}
	return fmt.Errorf("%w; %w: %w", errant, errUndecided, why)
}

func needsRebuild(err error) bool {
	return (errors.Is(err, mysql.ErrErrant) || errors.Is(err, mysql.ErrPurged)) && !errors.Is(err, errUndecided)
}

// markErrant records why the server cannot follow source. It saves errant transactions before it asks for a rebuild.
func (f *Follower) markErrant(ctx context.Context, s mysql.State, source mysql.Source, why error) {
	was := f.errant
	now := Errant{refusedAt: refusedPositions(s, source), copy: was.copy, copies: was.copies, saved: was.saved, routine: was.routine}
	if was == (Errant{}) {
		now.routine = s.Flavor == mysql.MySQL && s.Replication == nil
	}
	if was.refusedAt == now.refusedAt && was.rebuild != "" {
		return // repeating a failed copy could keep the disk full
	}
	if needsRebuild(why) {
		var err error
		onMySQL := s.Flavor == mysql.MySQL                     // its empty set is valid, and its applier goes on beside errant transactions
		if source.GTIDState == "" && (f.CanClone || onMySQL) { // a MariaDB replica's transactions are saved only if a clone may replace them
			source.GTIDState, err = f.sourceState(ctx, source)
		}
		errant, _ := errantsOf(s, source.GTIDState) // no set covers an unknown one
		copied, _ := gtid.Parse(was.saved)
		// An interrupted clone deletes the binary logs, so a second attempt would call the saved transactions unsaved.
		saved := onMySQL && err == nil && (was.saved != "" || errors.Is(why, mysql.ErrPurged)) && copied.Covers(errant)
		if !saved && (source.GTIDState != "" || onMySQL && err == nil) && now.copies < maxCopies {
			now.copy, saved, err = f.saveErrant(ctx, s, source.GTIDState, why)
			if err == nil && (!onMySQL || !saved || now.copy != was.copy) {
				now.copies++
			}
			if saved && onMySQL && errant.Err() == nil {
				now.saved = errant.String()
			}
		}
		if err == nil && !errors.Is(ctx.Err(), context.Canceled) {
			now.rebuild, now.unsaved = because(why), !saved
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.errant = now
}

// cannotFollow raises the alarm of an errant server, with the cause and the remedy.
func (f *Follower) cannotFollow(source mysql.Source, why error) {
	f.Alarms.SetUnfit("this server does not follow " + addressOf(source) + ": " + f.Explain(why))
}

// saveErrant copies the transactions that the source's state lacks, and reports whether a rebuild would lose none.
// interrupted is the error of a server that ended meanwhile. The copy is tried again after its return.
func (f *Follower) saveErrant(ctx context.Context, s mysql.State, state string, why error) (path string, safe bool, interrupted error) {
	theirs, err := gtid.ParseState(state)
	if errors.Is(why, mysql.ErrPurged) && err == nil && theirs.Covers(convert.Executed(s)) {
		return "", true, nil
	}
	if f.SavedByCut != nil && s.Flavor == mysql.MySQL {
		if path := f.SavedByCut(convert.Executed(s).Minus(theirs)); path != "" { // R45: the binary log no longer has them
			f.Alarms.SetWarning(finding.ErrantTransactions, "its errant transactions were saved in "+path)
			return path, true, nil
		}
	}
	path, err = f.Database.SaveErrant(ctx, state, statefile.Errant.In(f.Dir).Path())
	if err != nil {
		if f.Server.Ending(ctx, err) {
			return "", false, err
		}
		f.Alarms.SetWarning(finding.ErrantTransactions, "its errant transactions could not be saved: "+err.Error())
		return "", false, nil
	}
	text := "the binary logs with its errant transactions were saved in " + path
	if safe = errors.Is(why, mysql.ErrErrantData); !safe {
		text += ", but may not hold all of them"
	}
	f.Alarms.SetWarning(finding.ErrantTransactions, text)
	return path, safe, nil
}

// ClearErrant forgets why the server could not follow.
func (f *Follower) ClearErrant() {
	f.mu.Lock()
	f.errant = Errant{}
	f.mu.Unlock()
	f.Alarms.SetWarning(finding.ErrantTransactions, "")
	f.Alarms.SetWarning(finding.GTIDsUnreadable, "")
}

// RecheckErrant rechecks an errant server if the case is undecided, or if the positions changed, as after a rebuild. The alarm
// would otherwise never end: keepers do not record an unfit server (R17), and an unrecorded server does not follow (R20).
func (f *Follower) RecheckErrant(ctx context.Context, primary api.Datasource, s mysql.State) {
	was := f.errant
	source, err := convert.Source(primary)
	if err != nil || was == (Errant{}) || s.GTIDBinlogState == "" && s.GTIDSlavePos == "" {
		return
	}
	if was.refusedAt == refusedPositions(s, source) && was.rebuild != "" {
		return
	}
	state, err := f.sourceState(ctx, source)
	if err != nil && !errors.Is(err, gtid.ErrSyntax) && !errors.Is(err, gtid.ErrMixed) {
		f.Log.Debug("the primary does not say whether it has what this server has: asked again", "error", err)
		return
	}
	errant, unreadable := errantsOf(s, state)
	if err := cmp.Or(err, unreadable); err != nil {
		f.Alarms.SetWarning(finding.GTIDsUnreadable, "its GTIDs cannot be compared with the primary's: "+err.Error())
		return
	}
	f.Alarms.SetWarning(finding.GTIDsUnreadable, "")
	if !errant.Empty() {
		if r := s.Replication; r.Running() || r.Receiving() && r.StoppedByHand {
			f.markErrant(ctx, s, source, errUndecided) // a server that replicates needs no rebuild
			return
		}
		if kept := f.takeBack(ctx, source); kept != nil {
			err = notTakenBack(&mysql.ErrantError{Set: errant}, kept)
			source.GTIDState = state
			f.markErrant(ctx, s, source, err)
			f.cannotFollow(source, err)
			return
		}
	}
	f.Log.Info("the primary has all that this server has: the server may follow", "datasource", f.Address, "primary", primary.Address)
	f.ClearErrant()
	f.Alarms.SetAlarm("")
}

// errantsOf returns the server's transactions that the source's state lacks.
func errantsOf(s mysql.State, sourceState string) (gtid.Set, error) {
	theirs, _ := gtid.ParseState(sourceState) // the difference has the error
	errant := convert.Executed(s).Minus(theirs)
	return errant, errant.Err()
}
