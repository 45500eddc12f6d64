package binlogcut

import (
	"errors"
	"slices"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// waiting is the content of waiting.json: a MySQL primary's commits after Before have all waited for a semi-sync replica.
// The zero value says that of no commit.
type waiting struct {
	Started    int64     `json:"started"` // of the server's process
	Mark       startMark `json:"mark"`
	UUID       string    `json:"uuid"`
	Generation uint64    `json:"generation"` // of the last committed switch
	Before     string    `json:"before"`

	// The server's counters show a lapse between two looks, also while no agent ran.
	SwitchOffs     uint64 `json:"switchOffs"`
	Unacknowledged uint64 `json:"unacknowledged"`

	OtherReaders bool `json:"otherReaders,omitempty"` // something outside the group may have read the waiting commits
}

// Record keeps waiting.json.
type Record struct {
	address string
	file    statefile.File
	log     hclog.Logger

	mu           sync.Mutex // held while the file is written
	now          waiting
	unstored     bool
	acknowledged uint64 // the server's counter at the last look
	pid          int    // the process that last answered
}

// OpenRecord reads what the agent's previous process has left in dir.
func OpenRecord(dir, address string, log hclog.Logger) *Record {
	r := &Record{address: address, file: statefile.Waiting.In(dir), log: log}
	if _, err := r.file.Read(&r.now); err != nil {
		log.Warn("the primary's commits so far cannot be cut from its binary log after a crash", "error", err)
	}
	r.file.OnClear(&r.mu, func() { r.now, r.unstored = waiting{}, false })
	return r
}

// Look takes the server's next state, the newest grants, and the readers of its binary log, which may be nil.
func (r *Record) Look(s mysql.State, grants []api.Grant, readers *api.Acknowledgers) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.keep(r.next(s, grants, readers))
	r.acknowledged = s.SemiSync.Acknowledged
}

func (r *Record) next(s mysql.State, grants []api.Grant, readers *api.Acknowledgers) waiting {
	leads := len(grants) > 0 && grants[0].Primary.Address == r.address
	stranger := readers != nil && readers.Surplus > 0 && len(readers.Unrecorded) > 0
	if !commitsWait(s) || stranger || leads && grants[0].Degraded { // R45
		return waiting{}
	}
	w := r.now
	if !r.continues(s) {
		if !leads {
			return waiting{}
		}
		w = waiting{
			Started: s.Started, Mark: markOf(s.DataDir, s.Started), UUID: s.ServerUUID, Generation: grants[0].Committed,
			Before: s.GTIDBinlogPos, SwitchOffs: s.SemiSync.SwitchOffs, Unacknowledged: s.SemiSync.Unacknowledged,
		}
	}
	if leads && readers != nil { // a reader that has gone counts until no commit of its time can be waiting
		w.OtherReaders = anyOutside(readers.Unrecorded, grants[0].Members) || w.OtherReaders && s.SemiSync.WaitSessions > 0
	}
	return w
}

// commitsWait reports whether s is a MySQL primary that commits in InnoDB only after an acknowledgement.
func commitsWait(s mysql.State) bool {
	sound, _ := s.SemiSync.Sound()
	return s.Flavor == mysql.MySQL && s.Replication == nil && sound && s.SemiSync.SourceEnabled && s.SemiSync.SourceActive
}

// continues reports whether s is the recorded process, and its counters show no lapse.
func (r *Record) continues(s mysql.State) bool {
	now := s.SemiSync
	zeroed := now.Acknowledged < r.acknowledged // FLUSH STATUS would hide a lapse
	return r.now.Started == s.Started && !zeroed && now.SwitchOffs == r.now.SwitchOffs && now.Unacknowledged == r.now.Unacknowledged
}

func anyOutside(readers, members []api.Datasource) bool {
	return slices.ContainsFunc(readers, func(reader api.Datasource) bool {
		return reader.ServerID == "" || !slices.ContainsFunc(members, func(m api.Datasource) bool { return m.ServerID == reader.ServerID })
	})
}

// NoteShutdown ends the record if the server has begun a shutdown, which releases the waiting commits (R32).
func (r *Record) NoteShutdown(now health.Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	runs := !now.Dead && now.PID != 0 && now.PID == r.pid
	switch {
	case now.State.Reachable:
		r.pid = now.PID
	case now.ShutDown, runs && mysql.ShuttingDown(now.Trouble):
		r.keep(waiting{})
	}
}

// End withdraws the record. Call it before semi-sync is turned off.
func (r *Record) End() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.keep(waiting{})
}

func (r *Record) get() (_ waiting, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.now, r.now != waiting{}
}

// keep stores a changed record. The next call repeats a failed write. The caller holds mu.
func (r *Record) keep(w waiting) {
	if w == r.now && !r.unstored {
		return
	}
	err := r.store(w)
	if err != nil && !r.unstored {
		r.log.Warn("cannot store since when the primary's commits wait for a replica, so a crash may need a clone", "error", err)
	}
	r.now, r.unstored = w, err != nil
}

func (r *Record) store(w waiting) error {
	if w == (waiting{}) {
		return r.file.Remove()
	}
	if err := r.file.Write(w); err != nil {
		return errors.Join(err, r.file.Remove()) // the old record may claim too much, and a full disk allows its removal
	}
	return nil
}
