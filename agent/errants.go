package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strconv"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// judged holds the positions at which a server could not follow a source, because of errant or purged transactions.
type judged struct {
	binlog, slave string
	source        string // address
}

func judgedAs(s mysql.State, source mysql.Source) judged {
	return judged{s.GTIDBinlogState, s.GTIDSlavePos, addressOf(source)}
}

func addressOf(source mysql.Source) string {
	return net.JoinHostPort(source.Host, strconv.Itoa(int(source.Port)))
}

// sentence is the outcome of a failure to follow.
type sentence struct {
	judged
	rebuild string // why only a rebuild helps; empty: undecided
	unsaved bool   // the server may have errant transactions of which no copy exists
	copies  int    // attempts to save the errant transactions since the server last followed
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

// condemn records why the server cannot follow source. It saves errant transactions before it asks for a rebuild.
func (a *Agent) condemn(ctx context.Context, s mysql.State, source mysql.Source, why error) {
	a.mu.Lock()
	was := a.errant
	a.mu.Unlock()
	now := sentence{judged: judgedAs(s, source), copies: was.copies}
	if was.judged == now.judged && was.rebuild != "" {
		return // repeating a failed copy could keep the disk full
	}
	if needsRebuild(why) {
		var err error
		if source.GTIDState == "" && a.cfg.CanClone { // a replica's transactions are saved only if a clone may replace them
			source.GTIDState, err = a.sourceState(ctx, source)
		}
		saved := false
		if source.GTIDState != "" && now.copies < maxCopies {
			saved = a.saveErrant(ctx, s, source.GTIDState, why)
			now.copies++
		}
		if err == nil && !errors.Is(ctx.Err(), context.Canceled) {
			now.rebuild, now.unsaved = because(why), !saved
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.errant = now
}

// cannotFollow raises the alarm of a condemned server, with the cause and the remedy.
func (a *Agent) cannotFollow(source mysql.Source, why error) {
	a.alarms.SetUnfit("this server does not follow " + addressOf(source) + ": " + because(why) + a.remedy(why))
}

// saveErrant copies the transactions that the source's state lacks, and reports whether a rebuild would lose none.
func (a *Agent) saveErrant(ctx context.Context, s mysql.State, state string, why error) bool {
	mine, err1 := s.Executed()
	theirs, err2 := mysql.ParseGTIDState(state)
	if errors.Is(why, mysql.ErrPurged) && err1 == nil && err2 == nil && theirs.Contains(mine) {
		return true
	}
	path, err := a.db.SaveErrant(ctx, state, filepath.Join(a.cfg.DataDir, "errant"))
	if err != nil {
		a.alarms.SetWarning(health.TopicErrants, "its errant transactions could not be saved: "+err.Error())
		return false
	}
	a.alarms.SetWarning(health.TopicErrants, "the binary logs with its errant transactions were saved in "+path)
	return errors.Is(why, mysql.ErrErrantData) // otherwise the binary logs may not hold those transactions
}

// acquit undoes condemn.
func (a *Agent) acquit() {
	a.mu.Lock()
	a.errant = sentence{}
	a.mu.Unlock()
	a.alarms.SetWarning(health.TopicErrants, "")
}

// lookAgain rechecks a condemned server if the case is undecided, or if the positions changed, as after a rebuild. The alarm
// would otherwise never end: keepers do not record an unfit server (R17), and an unrecorded server does not follow (R20).
func (a *Agent) lookAgain(ctx context.Context, primary api.Datasource, s mysql.State) {
	a.mu.Lock()
	was := a.errant
	a.mu.Unlock()
	source, err := convert.Source(primary)
	if err != nil || was == (sentence{}) || s.GTIDBinlogState == "" && s.GTIDSlavePos == "" {
		return
	}
	if was.judged == judgedAs(s, source) && was.rebuild != "" {
		return
	}
	state, err := a.sourceState(ctx, source)
	if err != nil {
		a.log.Debug("the primary does not say whether it has what this server has: asked again", "error", err)
		return
	}
	theirs, err := mysql.ParseGTIDState(state)
	if err != nil {
		a.log.Debug("what the primary has cannot be read", "error", err)
		return
	}
	mine, err := s.Executed()
	if err != nil {
		a.log.Debug("what this server has cannot be read", "error", err)
		return
	}
	if errant := mysql.Errant(mine, theirs); len(errant) > 0 {
		if s.Replication != nil && s.Replication.Running() {
			a.condemn(ctx, s, source, errUndecided) // a server that replicates needs no rebuild
			return
		}
		if kept := a.takeBack(ctx, source); kept != nil {
			err = notTakenBack(&mysql.ErrantError{GTIDs: errant}, kept)
			source.GTIDState = state
			a.condemn(ctx, s, source, err)
			a.cannotFollow(source, err)
			return
		}
	}
	a.log.Info("the primary has all that this server has: the server may follow", "datasource", a.db.Address(), "primary", primary.Address)
	a.acquit()
	a.alarms.SetAlarm("")
}
