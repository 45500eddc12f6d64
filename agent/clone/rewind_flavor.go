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
	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// rewindFlavor is the part of a rewind that differs between MariaDB, MySQL, and a copy of a standby's source.
type rewindFlavor interface {
	// prepare gives restored data zero's present accounts. It returns notes for the operator.
	prepare(ctx context.Context, s setting) (notes []string, err error)
	// check proves that the restarted server has the new data, and that a commit can succeed. Afterwards the server refuses the
	// replicas of another history.
	check(ctx context.Context, j rewind) error
	// begin begins the new history, and returns its position. It may be repeated.
	begin(ctx context.Context, j rewind) (position string, notes []string, err error)
}

func (w *Rewinder) flavor(j rewind) rewindFlavor {
	if j.Copy != "" {
		return sourceCopy{w.clones.cfg.Server}
	}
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

func (f mariaDBRewind) check(ctx context.Context, j rewind) error {
	if err := cmp.Or(checkPosition(ctx, f.server, j.Position, gtid.Set{}), f.server.CanBeginHistory(ctx)); err != nil {
		return err
	}
	return f.server.ContinueAt(ctx, j.Position, j.Position)
}

func (f mariaDBRewind) begin(ctx context.Context, j rewind) (string, []string, error) {
	from, err1 := mysql.ParseGTIDPos(j.Position)
	past, err2 := mysql.ParseGTIDPos(j.Past)
	if err := cmp.Or(err1, err2); err != nil {
		return "", nil, err
	}
	return f.server.BeginHistory(ctx, mysql.NewHistory{From: from, Past: past, Writer: j.Writer, Events: j.Events})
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
	err = s.visitMySQL(ctx, func(ctx context.Context, conn *sql.Conn) error {
		if notes, err = setEvents(ctx, conn, events); err != nil {
			return err
		}
		return mysqld.AddPurged(ctx, conn, f.opening())
	})
	return notes, err
}

// visitMySQL runs a private server on the new data, gives it the accounts, and calls work.
func (s setting) visitMySQL(ctx context.Context, work func(context.Context, *sql.Conn) error) error {
	program, err := mysqld.Find(ctx, s.version, "")
	if err != nil {
		return err
	}
	data := s.places[0].work(dirNew)
	private := mysqld.Private{Program: program, Data: data, Defaults: filepath.Join(data, restore.OptionFile)}
	if private.Keys, err = s.keyring.waiting(); err != nil {
		return err
	}
	err = private.Visit(ctx, func(ctx context.Context, conn *sql.Conn) error {
		for statement := range strings.Lines(s.accounts) {
			if _, err := conn.ExecContext(ctx, statement); err != nil { // the statement has a password's hash
				return err
			}
		}
		return work(ctx, conn)
	})
	if err == nil && private.Keys != nil { // the server may have made a key
		err = private.Keys.AddTo(s.keyring.waitingFile(), -1, -1)
	}
	return err
}

const listEvents = "SELECT event_schema AS db, event_name AS name, definer AS definer, status AS status FROM information_schema.events ORDER BY 1, 2"

// alterEvent sets the status of a row of listEvents, and keeps its definer.
func alterEvent(ctx context.Context, conn *sql.Conn, e map[string]string, status string) error {
	at := strings.LastIndexByte(e["definer"], '@')
	definer := sqlquote.Name(e["definer"][:max(at, 0)]) + "@" + sqlquote.Name(e["definer"][at+1:])
	return child.Exec(ctx, conn, fmt.Sprintf("ALTER DEFINER=%s EVENT %s.%s %s", definer, sqlquote.Name(e["db"]), sqlquote.Name(e["name"]), status))
}

// setEvents enables the events that are enabled in before, and disables those that are disabled there or dropped.
func setEvents(ctx context.Context, conn *sql.Conn, before map[string]string) (notes []string, err error) {
	list, err := child.Query(ctx, conn, listEvents)
	if err != nil {
		return nil, err
	}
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
		if err := alterEvent(ctx, conn, e, want); err != nil {
			return nil, err
		}
	}
	if len(dropped) > 0 {
		notes = append(notes, "these events are back, and stay disabled until ALTER EVENT ... ENABLE: "+omittedtables.List(dropped))
	}
	if len(asleep) > 0 {
		notes = append(notes, "replication had disabled these events here, so check which should run: "+omittedtables.List(asleep))
	}
	return notes, nil
}

// check also proves that the opening is purged.
func (f mysqlRewind) check(ctx context.Context, j rewind) error {
	if err := cmp.Or(checkPosition(ctx, f.server, j.Position, f.opening()), f.server.CanBeginHistory(ctx)); err != nil {
		return err
	}
	state, err := f.server.State(ctx)
	if err == nil && !state.Sets().Purged.Covers(f.opening()) {
		return fmt.Errorf("the restarted server would accept the old replicas, because its gtid_purged lacks %s", f.opening())
	}
	return err
}

func (f mysqlRewind) begin(ctx context.Context, _ rewind) (string, []string, error) {
	return f.server.BeginHistory(ctx, mysql.NewHistory{})
}
