package replication

import (
	"cmp"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Redo is a primary's durable place in its redo log and its binary log. MariaDB takes its GTIDs from the binary log alone,
// so older data files beside current binary logs look complete. Only the redo log's sequence number shows them.
type Redo struct {
	Flushed  uint64 `json:"flushed"`
	Position string `json:"position"`
	Applied  string `json:"applied,omitempty"`  // gtid_slave_pos, which a table holds and a primary never changes
	Unsynced bool   `json:"unsynced,omitempty"` // sync_binlog was not 1
	Current  uint64 `json:"current"`
	Policy   string `json:"policy,omitempty"` // innodb_flush_log_at_trx_commit
	Boot     string `json:"boot,omitempty"`   // of the host
}

// Rewound reports whether a restarted server has its earlier binary log, but older data files. No crash loses flushed redo.
// Files from another server's backup have an unrelated redo log, and show by their gtid_slave_pos.
func (r Redo) Rewound(s mysql.State) (bool, error) {
	had, err1 := gtid.Parse(r.Position)
	has, err2 := gtid.Parse(s.GTIDBinlogPos)
	applied, err3 := gtid.Parse(r.Applied)
	applies, err4 := gtid.Parse(s.GTIDSlavePos)
	if err := cmp.Or(err1, err2, err3, err4); err != nil {
		return false, err
	}
	if cloned := s.Flavor == mysql.MySQL && s.Sets().Purged.Covers(had); had.Empty() || !has.Covers(had) || cloned {
		return false, nil // the comparison of GTIDs judges another binary log
	}
	return s.RedoCurrent != 0 && s.RedoCurrent < r.Flushed || !applied.Equal(applies) && !applies.Covers(has), nil
}

// MayBeAhead reports whether a restarted server's data files may hold transactions that its binary log has lost. Such a
// server would apply them a second time as a replica. MySQL keeps its GTIDs in the data files too.
func (r Redo) MayBeAhead(s mysql.State) bool {
	return r.Unsynced && s.RedoCurrent >= r.Flushed && s.Flavor != mysql.MySQL
}

// CrashLoses reports whether a crash can have cost a restarted server commits that its binary log has kept. With the
// policy 0 the process's end is enough, and with 2 the host's. A server that was idle has lost nothing.
func (r Redo) CrashLoses(s mysql.State, boot string) bool {
	idle := s.GTIDBinlogPos == r.Position && s.RedoCurrent >= r.Current
	return (r.Policy == "0" || r.Policy == "2" && r.Boot != boot) && !idle && s.GTIDBinlogPos != ""
}

const uncheckedStart = "older data files beside current binary logs would go unnoticed at this start"

func (r *Restarts) loadRedo() {
	if _, err := r.redoFile().Read(&r.redo); err != nil {
		r.Log.Warn(uncheckedStart, "error", err)
	}
	r.redoFile().OnClear(&r.looking, r.forgetRedo)
}

// forgetRedo drops what is known about the server's earlier processes, whose data was replaced.
func (r *Restarts) forgetRedo() {
	r.mu.Lock()
	r.start, r.redo = Start{lastCrash: r.start.lastCrash}, Redo{}
	r.mu.Unlock()
	r.Alarms.SetWarning(finding.DataRewound, "")
}

// redoFile holds the last Redo. An old content only weakens the check.
func (r *Restarts) redoFile() statefile.File { return statefile.Redo.In(r.Dir) }

// dataBehindLog reports whether a restarted primary may lack rows that its GTIDs claim, and sets the alarm.
func (r *Restarts) dataBehindLog(s mysql.State, crashed bool) bool {
	rewound, err := r.redo.Rewound(s)
	if err != nil {
		r.Log.Warn(uncheckedStart, "error", err)
	}
	if rewound {
		r.Alarms.SetWarning(finding.DataRewound, "its data files are older than its binary log, so it lacks rows that its GTIDs claim: "+
			"put the current files back, or rebuild it after a failover")
		return true
	}
	if crashed && r.redo.CrashLoses(s, r.Boot) {
		r.Alarms.SetWarning(finding.DataRewound, "its data files may be older than its binary log, "+
			"because it crashed with innodb_flush_log_at_trx_commit="+r.redo.Policy+": set that to 1, and rebuild it after a failover")
		return true
	}
	r.Alarms.SetWarning(finding.DataRewound, "")
	return false
}

// keepRedo stores an admitted primary's place in its logs. A replica has none, because a clone replaces its redo log.
// Each check repeats a write that has failed, to learn when the alarm ends.
func (r *Restarts) keepRedo(s mysql.State, admitted bool) {
	var now Redo
	switch {
	case r.Server.Status().Clone.Suspended: // an undo of the clone would bring the old data back
		return
	case s.Replication != nil:
	case admitted:
		now = Redo{
			Flushed: s.RedoFlushed, Position: s.GTIDBinlogPos, Applied: s.GTIDSlavePos,
			Unsynced: s.SyncBinlog != 1, Current: s.RedoCurrent, Policy: s.RedoPolicy, Boot: r.Boot,
		}
	default:
		return
	}
	unchanged := now == r.redo || now.Flushed == 0 && r.redo.Flushed == 0
	if unchanged && !r.redoUnsaved {
		return
	}
	err := r.redoFile().Write(now)
	r.redo, r.redoUnsaved = now, err != nil
	text := ""
	if err != nil {
		text = "its agent cannot write redo.json, so the next agent process may misjudge the age of the data files: " + err.Error()
	}
	r.Alarms.SetWarning(finding.RedoUnwritable, text)
}
