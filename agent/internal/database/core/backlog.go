package core

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/lockgraph"
	"github.com/zerokeeper/zero/transport/api"
)

// BacklogStatements finds what a flavor's appliers work on. Each query begins after its SELECT.
type BacklogStatements struct {
	Tables  string // has the columns ID, db and name, for the tables that each session has in use
	Keyless string // takes a database and a table, and gives 1 if that table is known to have no primary key

	PluginTables string // is to Tables as LockStatements.PluginMetadata is to Metadata
}

// WaitsForSpace reports whether a thread in that state has met a full volume or a quota. It tries again only once a minute.
func WaitsForSpace(state string) bool {
	return state == "Waiting for someone to free space" || state == "Waiting for disk space"
}

// task is what a thread of replication does. Of parallel appliers, the one with the highest task explains the lag best.
type task int

const (
	idle task = iota // also a worker that only waits for its turn
	committing
	inserting
	runningStatement
	changingRows
	scanning // changingRows without a primary key
	changingSchema
	awaitingLock
	awaitingSpace
)

// rowEvents has the beginnings of both flavors' states during a row event.
var rowEvents = []struct {
	mariadb, mysql string
	task           task
	does           string
}{
	{"Write_rows_log_event", "Applying batch of row changes (write)", inserting, "inserts rows"},
	{"Update_rows_log_event", "Applying batch of row changes (update)", changingRows, "updates rows"},
	{"Delete_rows_log_event", "Applying batch of row changes (delete)", changingRows, "deletes rows"},
}

// worker is a thread of replication.
type worker struct {
	row    Record // of the process list; nil if the task has no tables
	task   task
	does   string
	tables []lockgraph.Object
}

func workerOf(row Record) worker {
	state := row["STATE"]
	for _, event := range rowEvents {
		if strings.HasPrefix(state, event.mariadb) || strings.HasPrefix(state, event.mysql) {
			return worker{row: row, task: event.task, does: event.does}
		}
	}
	lock := Locker{Client: Client{State: state}}.lockKind()
	verb, ddl := lockgraph.Verb(row["INFO"])
	switch {
	case WaitsForSpace(state):
		return worker{task: awaitingSpace}
	case lock != "":
		return worker{task: awaitingLock, does: "waits for a " + lock + " lock"}
	case state == "Commit", state == "waiting for handler commit":
		return worker{task: committing, does: "writes a commit to the disk"}
	case verb == "", strings.HasPrefix(state, "Waiting"):
		return worker{}
	case ddl:
		return worker{row: row, task: changingSchema, does: "runs " + verb}
	}
	return worker{row: row, task: runningStatement, does: "runs " + verb}
}

// Backlog says what the threads of replication do at this moment.
func (o *Roles) Backlog(ctx context.Context) (api.Backlog, error) {
	return Ask(ctx, o.s, o.s.Queueing, func(ctx context.Context, c *Session) (api.Backlog, error) {
		threads, err := c.Query(ctx, "list the threads of replication", o.sql.Locks.Select+
			"ID, DB, STATE, LEFT(INFO, 2000) AS INFO FROM information_schema.PROCESSLIST WHERE USER = 'system user' ORDER BY ID"+maxLockRows)
		if err != nil || len(threads) == 0 {
			return api.Backlog{}, err
		}
		workers := make([]worker, len(threads))
		for i, row := range threads {
			workers[i] = workerOf(row)
		}
		if slowest(workers).row != nil {
			if err := o.examine(ctx, c, workers); err != nil { // the kind of work is known
				o.s.Log.Debug("cannot see which tables the applier works on", "error", err)
			}
		}
		return slowest(workers).backlog(), nil
	})
}

func slowest(workers []worker) worker {
	return slices.MaxFunc(workers, func(a, b worker) int { return cmp.Compare(a.task, b.task) })
}

// examine adds what the process list does not show: the tables, and their lack of a primary key.
func (o *Roles) examine(ctx context.Context, c *Session, workers []worker) error {
	inUse, err := o.listMetadata(ctx, c, "list the tables in use", o.sql.Backlog.Tables, o.sql.Backlog.PluginTables)
	if err != nil {
		return err
	}
	for i := range workers {
		workers[i].findTables(inUse)
	}
	for i, w := range workers {
		if w.task != changingRows {
			continue
		}
		for _, table := range w.tables {
			keyless, err := o.isKeyless(ctx, c, table)
			if err != nil {
				return err
			}
			if keyless {
				workers[i].task, workers[i].tables = scanning, []lockgraph.Object{table}
				return nil
			}
		}
	}
	return nil
}

// findTables prefers the tables that the statement names, because MariaDB lists those of the whole transaction.
func (w *worker) findTables(inUse []Record) {
	const most = 3
	if w.row == nil {
		return
	}
	var all, named []lockgraph.Object
	for _, r := range inUse {
		table := lockgraph.Object{Database: r["db"], Name: r["name"]}
		internal := strings.HasPrefix(table.Name, "#sql") || table.Database == "mysql"
		if r["ID"] != w.row["ID"] || internal || slices.Contains(all, table) {
			continue
		}
		all = append(all, table)
		if lockgraph.Names(w.row["INFO"], table, w.row["DB"]) {
			named = append(named, table)
		}
	}
	if len(named) > 0 {
		all = named
	}
	w.tables = all[:min(len(all), most)]
}

// knownKeys remembers for a minute which tables have no primary key, because MariaDB reads InnoDB's whole dictionary for
// each answer. The question Queueing guards it.
type knownKeys struct {
	since   time.Time
	keyless map[lockgraph.Object]bool
}

func (o *Roles) isKeyless(ctx context.Context, c *Session, table lockgraph.Object) (bool, error) {
	if time.Since(o.keys.since) > time.Minute {
		o.keys = knownKeys{since: time.Now(), keyless: map[lockgraph.Object]bool{}}
	}
	if keyless, known := o.keys.keyless[table]; known {
		return keyless, nil
	}
	answer, err := c.Value(ctx, "look for a primary key", o.sql.Locks.Select+o.sql.Backlog.Keyless, table.Database, table.Name)
	if err != nil {
		return false, err
	}
	o.keys.keyless[table] = answer == "1"
	return answer == "1", nil
}

func (w worker) backlog() api.Backlog {
	cause := "its applier " + w.does + w.place()
	switch w.task {
	case idle:
		return api.Backlog{}
	case awaitingSpace:
		return api.Backlog{Cause: "its replication waits for disk space", WaitsForSpace: true,
			Remedy: "Free space for its relay log, binary log and tmpdir, or raise their quota. The server goes on within a minute."}
	case awaitingLock:
		return api.Backlog{Cause: cause, Remedy: "End the session or the backup that holds the lock on that replica."}
	case changingSchema:
		return api.Backlog{Cause: cause, Remedy: "Wait: it takes about as long as on the primary, and a restart of the replica begins it again."}
	case scanning:
		return api.Backlog{Cause: cause + ", which has no primary key",
			Remedy: "Let the replica finish, and add a primary key on the primary. Without one, a replica may search the whole table for each row."}
	default:
		return api.Backlog{Cause: cause}
	}
}

// place names the worker's tables, or else its database.
func (w worker) place() string {
	var names []string
	for _, table := range w.tables {
		names = append(names, table.Database+"."+table.Name)
	}
	switch {
	case len(names) == 0 && w.row["DB"] == "":
		return ""
	case len(names) == 0:
		return " in database " + w.row["DB"]
	case w.task == changingSchema, w.task == runningStatement:
		return " on " + strings.Join(names, ", ")
	}
	return " in " + strings.Join(names, ", ")
}
