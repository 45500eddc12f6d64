package binlogcut

import (
	"context"
	"fmt"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// eventName is the request of a cut's events.
const eventName = "BinlogCut"

// outcome is how far a cut has come, in the words of the event log.
type outcome string

const (
	started    outcome = "started"
	rolledBack outcome = "ok"
	committed  outcome = "failed"
	refused    outcome = "refused"
)

// entry is the content of cut.json.
type entry struct {
	Crashed int64   `json:"crashed,omitempty"` // the start time of the process whose log is cut
	GTIDs   string  `json:"gtids,omitempty"`
	Saved   string  `json:"saved,omitempty"` // the directory of their copy
	Outcome outcome `json:"outcome"`
	Untold  string  `json:"untold,omitempty"` // the detail of an event that no keeper has taken yet
}

// Journal follows the last cut until the restarted server shows its outcome, and the event log has it.
type Journal struct {
	file statefile.File
	log  hclog.Logger

	mu   sync.Mutex // held while the file is written
	last entry
}

// OpenJournal reads what the agent's previous process has left in dir.
func OpenJournal(dir string, log hclog.Logger) *Journal {
	j := &Journal{file: statefile.Cut.In(dir), log: log}
	if _, err := j.file.Read(&j.last); err != nil {
		log.Warn("the outcome of the last cut of the binary log is not reported", "error", err)
	}
	j.file.OnClear(&j.mu, func() { j.last = entry{} })
	return j
}

func (j *Journal) begin(crashed int64, gtids gtid.Set, saved string) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.log.Info("cutting unacknowledged transactions from the binary log", "gtids", gtids.String(), "saved", saved)
	return j.store(entry{Crashed: crashed, GTIDs: gtids.String(), Saved: saved, Outcome: started, Untold: fmt.Sprintf("%s, saved in %s", gtids, saved)})
}

// refuse notes why the log was not cut. A cut that has begun stays, because only the server's start shows its outcome.
func (j *Journal) refuse(why error) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.last.Outcome == started {
		return nil
	}
	return j.store(entry{Outcome: refused, Untold: why.Error()})
}

// Look takes the state of a running server. Its gtid_executed has each cut transaction that InnoDB has committed, because
// InnoDB stores the GTID with the commit. Such a server is errant like any other (R45).
func (j *Journal) Look(s mysql.State) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.last
	if e.Outcome != started && e.Outcome != committed || s.Started == e.Crashed {
		return nil
	}
	gtids, _ := gtid.Parse(e.GTIDs) // the intersection has the errors
	executed, _ := gtid.Parse(s.GTIDSlavePos)
	switch kept := gtids.Intersect(executed); {
	case kept.Err() != nil:
		return kept.Err()
	case e.Outcome == committed && kept.Empty(): // an operator has rebuilt the server
		e = entry{}
	case e.Outcome == committed:
		return nil
	case kept.Empty():
		e.Outcome, e.Untold = rolledBack, fmt.Sprintf("InnoDB has rolled back %s, saved in %s", gtids, e.Saved)
		if err := retire(e.Saved); err != nil {
			j.log.Warn("old copies of cut transactions were not deleted", "error", err)
		}
	default:
		e.Outcome, e.Untold = committed, fmt.Sprintf("the server needs a rebuild, because InnoDB has committed %s, saved in %s", kept, e.Saved)
	}
	return j.store(e)
}

// Saved returns the directory with a copy of these errant transactions, or "" unless the last cut took them all.
func (j *Journal) Saved(errant gtid.Set) string {
	e := j.get()
	gtids, _ := gtid.Parse(e.GTIDs) // an unknown set covers nothing
	if e.Outcome == rolledBack || !gtids.Covers(errant) {
		return ""
	}
	return e.Saved
}

// tell reports the newest outcome, unless a keeper has taken it.
func (j *Journal) tell(ctx context.Context, address string, report func(context.Context, []api.Event) error) error {
	e := j.get()
	if e.Untold == "" {
		return nil
	}
	event := api.Event{Kind: api.EventRoutine, Role: api.RoleAgent, Name: address, Proved: true, Request: eventName, Outcome: string(e.Outcome), Detail: e.Untold, Count: 1}
	if err := report(ctx, []api.Event{event}); err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.last != e {
		return nil
	}
	j.last.Untold = "" // a failed write must not repeat the event at every look
	return j.store(j.last)
}

func (j *Journal) get() entry {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.last
}

// store needs mu.
func (j *Journal) store(e entry) error {
	if err := j.file.Write(e); err != nil {
		return err
	}
	j.last = e
	return nil
}
