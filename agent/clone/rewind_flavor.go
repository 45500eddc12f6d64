package clone

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/internal/mysqld"
	"github.com/zerokeeper/zero/agent/internal/omitted"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// rewindFlavor is the part of a rewind that differs between MariaDB and MySQL.
type rewindFlavor interface {
	// prepare gives restored data zero's present accounts. It returns notes for the operator.
	prepare(ctx context.Context, s setting) (notes []string, err error)
	// opening returns the GTIDs that prepare has added to the restored ones.
	opening() gtid.Set
	// refuseReplicas makes the restarted server refuse the replicas of the old history.
	refuseReplicas(ctx context.Context, position string) error
	// newHistory describes the history that a commit begins.
	newHistory(j rewind) (mysql.NewHistory, error)
}

func (w *Rewinder) flavor(j rewind) rewindFlavor {
	if j.Origin != "" {
		return mysqlRewind{w.clones.cfg.Server, j.Origin}
	}
	return mariaDBRewind{w.clones.cfg.Server}
}

type mariaDBRewind struct{ server *mysql.Server }

// prepare disables the events until the commit, because they would write.
func (mariaDBRewind) prepare(ctx context.Context, s setting) ([]string, error) {
	return nil, mariabackup.Bootstrap(ctx, s.places[0].work(dirNew), disableEvents+s.accounts)
}

func (mariaDBRewind) opening() gtid.Set { return gtid.Set{} }

func (f mariaDBRewind) refuseReplicas(ctx context.Context, position string) error {
	return f.server.ContinueAt(ctx, position, position)
}

func (mariaDBRewind) newHistory(j rewind) (mysql.NewHistory, error) {
	from, err1 := mysql.ParseGTIDPos(j.Position)
	past, err2 := mysql.ParseGTIDPos(j.Past)
	return mysql.NewHistory{From: from, Past: past, Writer: j.Writer, Events: j.Events}, cmp.Or(err1, err2)
}

// mysqlRewind begins the new history with a GTID of a made-up UUID, which is in gtid_purged and in no log. A MySQL server accepts
// a replica that has other transactions than itself, and counts its acknowledgements. It refuses one that lacks a purged GTID.
// The server also gets a new server_uuid, so no GTID names two transactions.
type mysqlRewind struct {
	server *mysql.Server
	uuid   string
}

func newUUID() string {
	var b [16]byte
	rand.Read(b[:]) // never fails
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

func (f mysqlRewind) opening() gtid.Set { return history.Rewind{Origin: f.uuid}.Opening() }

// prepare sets the events as they are now. They cannot run before the server opens.
func (f mysqlRewind) prepare(ctx context.Context, s setting) (notes []string, err error) {
	events, err := f.server.Events(ctx)
	if err != nil {
		return nil, err
	}
	program, err := mysqld.Find(ctx, s.version, "")
	if err != nil {
		return nil, err
	}
	data := s.places[0].work(dirNew)
	private := mysqld.Private{Program: program, Data: data, Defaults: filepath.Join(data, restore.OptionFile)}
	if private.Keys, err = s.keyring.waiting(); err != nil {
		return nil, err
	}
	err = private.Visit(ctx, func(ctx context.Context, conn *sql.Conn) error {
		for statement := range strings.Lines(s.accounts) {
			if _, err := conn.ExecContext(ctx, statement); err != nil { // the statement has a password's hash
				return err
			}
		}
		if notes, err = setEvents(ctx, conn, events); err != nil {
			return err
		}
		return mysqld.AddPurged(ctx, conn, f.opening())
	})
	if err == nil && private.Keys != nil { // the server may have made a key
		err = private.Keys.AddTo(s.keyring.waitingFile(), -1, -1)
	}
	return notes, err
}

// setEvents enables the events that are enabled in before, and disables those that are disabled there or dropped.
func setEvents(ctx context.Context, conn *sql.Conn, before map[string]string) (notes []string, err error) {
	list, err := child.Query(ctx, conn, "SELECT event_schema AS db, event_name AS name, definer AS definer, status AS status FROM information_schema.events ORDER BY 1, 2")
	if err != nil {
		return nil, err
	}
	quote := func(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }
	var dropped, asleep []string
	for _, e := range list {
		name, want := e["db"]+"."+e["name"], "DISABLE"
		switch before[name] {
		case "ENABLED":
			want = "ENABLE"
		case "DISABLED":
		case "":
			dropped = append(dropped, name)
		default: // a replica's data does not tell whether the event ran
			asleep = append(asleep, name)
			if e["status"] != "ENABLED" {
				continue
			}
		}
		if e["status"] == want+"D" {
			continue
		}
		at := strings.LastIndexByte(e["definer"], '@')
		definer := quote(e["definer"][:max(at, 0)]) + "@" + quote(e["definer"][at+1:])
		if err := child.Exec(ctx, conn, fmt.Sprintf("ALTER DEFINER=%s EVENT %s.%s %s", definer, quote(e["db"]), quote(e["name"]), want)); err != nil {
			return nil, err
		}
	}
	if len(dropped) > 0 {
		notes = append(notes, "these events are back, and stay disabled until ALTER EVENT ... ENABLE: "+omitted.List(dropped))
	}
	if len(asleep) > 0 {
		notes = append(notes, "replication had disabled these events here, so check which should run: "+omitted.List(asleep))
	}
	return notes, nil
}

// refuseReplicas checks that the opening is purged.
func (f mysqlRewind) refuseReplicas(ctx context.Context, _ string) error {
	state, err := f.server.State(ctx)
	if err == nil && !state.Sets().Purged.Covers(f.opening()) {
		return fmt.Errorf("the restarted server would accept the old replicas, because its gtid_purged lacks %s", f.opening())
	}
	return err
}

func (mysqlRewind) newHistory(rewind) (mysql.NewHistory, error) { return mysql.NewHistory{}, nil }
