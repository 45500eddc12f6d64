package memorytables

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	tick = 250 * time.Millisecond
	// workLimit bounds the work on one table, and orderLimit what an order or a start of replication waits for.
	workLimit, orderLimit = time.Minute, 3 * time.Second
	// spread is how long a finding takes to reach the keepers, and through them the proxies.
	spread = 2 * time.Second
	// maxChecks is how often a table that had all its rows is tried. It is not kept from reads for good on a suspicion.
	maxChecks = 5
)

// Place is the server's place in its host group. The zero value is an unknown one.
type Place struct {
	Primary    string // empty during a switch, a clone or a restart
	Generation uint64 // of the last committed switch
	Writes     bool   // the group's site does
}

// Alarms shows findings to the keepers.
type Alarms interface {
	Raise(api.Finding)
	Clear(finding.Kind)
}

// Config is what Tables works with.
type Config struct {
	Server   *database.Server
	Dir      string            // the agent's
	State    func() core.State // as last checked
	Place    func() Place
	RoleLock *rolelock.Lock
	Alarms   Alarms
	Hurry    func() // requests a heartbeat
	CanClone bool
	Log      hclog.Logger
}

// Tables looks after the MEMORY tables of the agent's server.
type Tables struct {
	Config
	shared *core.Server
	file   statefile.File
	turn   chan struct{} // holds a token during update; taken after the server's change lock

	mu          sync.Mutex
	record      record // replaced as a whole
	clears      int    // counts how often a rebuild has cleared the record
	reason      string // why the last copy has failed
	convertedAt time.Time
	listing     attempts
	copying     attempts
	lastStop    stop
}

// attempts spaces out work that fails.
type attempts struct {
	process  int64 // of the server
	failures int
	next     time.Time
}

func (a *attempts) failed() {
	a.next = time.Now().Add(wait.Backoff{Min: time.Second, Max: 5 * time.Minute}.At(a.failures))
	a.failures++
}

// Open reads what the agent's last process has noted.
func Open(cfg Config) *Tables {
	t := &Tables{Config: cfg, shared: cfg.Server.Shared(), file: statefile.MemoryTables.In(cfg.Dir), turn: make(chan struct{}, 1)}
	if _, err := t.file.Read(&t.record); err != nil {
		t.Log.Warn("the agent has forgotten which MEMORY tables lack rows", "error", err)
	}
	t.file.OnClear(&t.mu, func() {
		t.record, t.listing = record{}, attempts{}
		t.clears++
		t.report()
	})
	t.report()
	return t
}

func (t *Tables) noted() record {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.record
}

// Run notices restarts and switches, and copies the rows, until ctx ends.
func (t *Tables) Run(ctx context.Context) {
	for wait.Sleep(ctx, tick) {
		st, place := t.State(), t.Place()
		switch {
		case !st.Reachable || st.Uptime == 0 || st.Empty || place.Primary == "":
		case st.Open() && st.Replication == nil && place.Primary == t.shared.Address():
			t.lead(st, place)
		case connection(st) != nil:
			t.notice(ctx, workLimit, place.Writes && place.Generation != t.noted().Generation)
			t.tend(ctx, place)
		}
	}
}

// lead notes that the server's rows are the group's.
func (t *Tables) lead(st core.State, place Place) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.store(record{Started: st.Started, Generation: place.Generation})
}

// notice puts a replica's MEMORY tables in doubt, if its server has restarted or its group has switched.
func (t *Tables) notice(ctx context.Context, limit time.Duration, switched bool) {
	st, place := t.State(), t.Place()
	t.mu.Lock()
	if t.listing.process != st.Started {
		t.listing = attempts{process: st.Started}
	}
	was, paused := t.record, time.Now().Before(t.listing.next)
	t.mu.Unlock()
	if paused || st.Started == 0 || st.Started == was.Started && !switched {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var emptied []Name
	err := t.update(ctx, func(r *record) error {
		// A server that replicates before the agent has any record may have run for long.
		restarted := st.Started != r.Started && (r.Started != 0 || !connection(st).Applying())
		if st.Started == r.Started && !switched {
			return nil // another caller was first
		}
		names, err := t.list(ctx)
		for _, name := range names {
			if restarted {
				r.Doubts[name], emptied = missing, names
			} else if r.Doubts[name] == "" {
				r.Doubts[name] = unchecked
			}
		}
		r.Started, r.Generation = st.Started, place.Generation
		return err
	})
	t.mu.Lock()
	switch {
	case err != nil:
		t.listing.failed()
	case len(emptied) > 0:
		t.copying = attempts{}
	default:
		t.copying = attempts{next: time.Now().Add(spread)} // readers leave the replica before its rows change
	}
	t.mu.Unlock()
	if err = errors.Join(err, t.openAll(ctx, emptied)); err != nil {
		t.Log.Debug("the server's MEMORY tables are not listed or not opened", "error", err)
	}
}

// tend follows the tables in doubt through DDL, and copies their rows when that is due.
func (t *Tables) tend(ctx context.Context, place Place) {
	if len(t.noted().Doubts) == 0 {
		return
	}
	failure := t.refresh(ctx, workLimit)
	t.mu.Lock()
	due, tables := time.Now().After(t.copying.next), t.record.Doubts.with(missing, unchecked)
	t.mu.Unlock()
	if !due || len(tables) == 0 {
		return
	}
	for _, name := range tables {
		switch err := t.copy(ctx, name, place); {
		case errors.Is(err, errNotNow), ctx.Err() != nil:
			return
		case err != nil && failure == nil:
			failure = fmt.Errorf("%s: %w", name, err)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.record
	if failure == nil {
		t.reason, t.copying = "", attempts{}
	} else {
		t.reason = failure.Error()
		t.copying.failed()
	}
	if left := r.Doubts.with(unchecked); len(left) > 0 && t.copying.failures >= maxChecks {
		t.Log.Warn("MEMORY tables were not compared with the new primary's", "tables", listed(left), "error", failure)
		r.Doubts = maps.Clone(r.Doubts)
		maps.DeleteFunc(r.Doubts, func(_ Name, d doubt) bool { return d == unchecked })
	}
	t.store(r)
}

// refresh brings the record up to the end of the server's binary log.
func (t *Tables) refresh(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return t.update(ctx, func(*record) error { return nil })
}

// update lets change work on a record that has followed the server's binary log to its end.
func (t *Tables) update(ctx context.Context, change func(*record) error) error {
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	t.mu.Lock()
	r, clears := t.record, t.clears
	t.mu.Unlock()
	before := r.Doubts
	r.Doubts = doubts{}
	maps.Copy(r.Doubts, before)
	err := t.advance(ctx, &r)
	if err == nil {
		err = change(&r)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if err == nil && clears == t.clears {
		t.store(r)
	}
	return err
}

func (t *Tables) advance(ctx context.Context, r *record) error {
	if len(r.Doubts) == 0 {
		end, err := t.Server.Greeted().Binlog(ctx, core.RoleMaster)
		r.File, r.Offset = end.File, int64(end.Position)
		return err
	}
	c, err := t.shared.WorkSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	return r.followLog(ctx, c)
}

// store needs mu. It writes the file unless only the offset has moved.
func (t *Tables) store(r record) {
	was := t.record
	t.record = r
	t.report()
	if len(r.Doubts.with(converted)) > len(was.Doubts.with(converted)) {
		t.convertedAt = time.Now()
	}
	if !maps.Equal(r.Doubts, was.Doubts) {
		t.Hurry()
	} else if r.Started == was.Started && r.Generation == was.Generation && r.File == was.File {
		return
	}
	if err := t.file.Write(r); err != nil {
		t.Log.Warn("the agent's next process may not know which MEMORY tables lack rows", "error", err)
	}
}

// report needs mu.
func (t *Tables) report() {
	if tables := t.record.Doubts.with(missing, unchecked); len(tables) == 0 {
		t.reason = ""
		t.Alarms.Clear(finding.MemoryRowsMissing)
	} else {
		text := "this replica serves no reads, and its promotion may empty MEMORY tables (" + listed(tables) + "), until its agent has copied their rows"
		if t.reason != "" {
			text += ", which fails for " + t.reason
		}
		t.Alarms.Raise(finding.MemoryRowsMissing.New("%s", text))
	}
	tables := t.record.Doubts.with(converted)
	if len(tables) == 0 {
		t.Alarms.Clear(finding.ConvertedRowsMissing)
		return
	}
	lacks := finding.ConvertedRowsMissing.New("this replica lacks rows of %s: a restart had emptied its MEMORY table when that got another engine", listed(tables))
	if t.CanClone {
		lacks = lacks.With(finding.Zeroctl("clone", "start", t.shared.Address(), "--force"))
	}
	t.Alarms.Raise(lacks)
}

func listed(tables []Name) string {
	names := make([]string, len(tables))
	for i, name := range tables {
		names[i] = name.String()
	}
	return omittedtables.List(names)
}
