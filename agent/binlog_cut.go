package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/binlogcut"
	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/mysql"
)

// wireBinlogCut builds the component that lets a crashed MySQL primary rejoin without a clone (R45).
func (a *Agent) wireBinlogCut() {
	dir := a.cfg.DataDir
	a.cutter = binlogcut.New(binlogcut.Config{
		Dir: dir, Record: binlogcut.OpenRecord(dir, a.db.Address(), a.log), Journal: binlogcut.OpenJournal(dir, a.log),
		Status: a.server.Status, Grants: a.contact.Grants, SourceState: a.successorState, Report: a.ReportEvents, Log: a.log,
	})
	a.follower.SavedByCut = a.cutter.Journal.Saved
	a.semiSync.Database = recordedSemiSync{a.semiSync.Database, a.cutter.Record}
	a.loops = append(a.loops, a.cutter.Run)
}

// successorState reads the new primary's GTIDs while this agent's server is dead.
func (a *Agent) successorState(ctx context.Context, source mysql.Source) (string, error) {
	if db, own := a.cfg.Database.(*mysql.Server); own {
		return mysql.SuccessorState(ctx, db, source)
	}
	return a.db.SourceState(ctx, source)
}

// lookForCut passes a running server's state to the cut's record and journal.
func (a *Agent) lookForCut(s mysql.State) {
	a.cutter.Record.Look(s, a.contact.Grants(), a.strangers.Report())
	if err := a.cutter.Journal.Look(s); err != nil { // agent-disk tells the operator, and the next check tries again
		a.log.Debug("the outcome of the binary log's cut is not stored yet", "error", err)
	}
}

// recordedSemiSync ends the record of waiting commits before semi-sync is turned off.
type recordedSemiSync struct {
	replication.SemiSyncDatabase
	record *binlogcut.Record
}

func (r recordedSemiSync) SemiSyncSource(ctx context.Context, on bool) error {
	if !on {
		r.record.End()
	}
	return r.SemiSyncDatabase.SemiSyncSource(ctx, on)
}
