package owner

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/internal/logname"
	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// server is what the local server can show as a proof.
type server struct {
	id        uint32
	executed  gtid.Set
	applied   gtid.Set // gtid_slave_pos; on MySQL gtid_purged
	hasSource bool
	logs      []logFile // the readable files with transactions, oldest first
	unread    bool      // some files lack their key, are damaged, or are closed to the agent
}

// logFile describes a binary log file by its start.
type logFile struct {
	name    string // in the archive
	initial gtid.Set
	first   mysql.GTID // only on MariaDB
	began   time.Time  // the earlier of its creation and its first transaction, because either may be wild
}

func inspect(ctx context.Context, db *mysql.Server, files *mysql.BinlogFiles) (server, error) {
	state, err := db.State(ctx)
	if err != nil {
		return server{}, err
	}
	sets := state.Sets()
	s := server{id: state.ServerID, hasSource: state.Replication != nil, executed: sets.Executed}
	var unlogged gtid.Set // a MySQL file's start lacks what a copy has brought
	s.applied, _ = gtid.Parse(state.GTIDSlavePos)
	if state.Flavor == mysql.MySQL {
		s.applied, unlogged = sets.Purged, sets.Purged
	}
	if err := errors.Join(s.executed.Err(), s.applied.Err()); err != nil {
		return s, err
	}
	paths, err := files.List(ctx)
	if err != nil {
		return s, err
	}
	for _, path := range paths {
		switch f, err := readStart(path, mysql.KeyFinder(ctx, db)); {
		case err == nil:
			f.initial = f.initial.Union(unlogged)
			s.logs = append(s.logs, f)
		case errors.Is(err, io.EOF): // no transaction
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission), errors.Is(err, atrest.ErrKey),
			errors.Is(err, binlog.ErrEncrypted), errors.Is(err, binlog.ErrTruncated), errors.Is(err, binlog.ErrCorrupt):
			s.unread = true
		default:
			return s, err
		}
	}
	return s, nil
}

func readStart(path string, keys atrest.Finder) (logFile, error) {
	file, err := atrest.Open(path, keys)
	if err != nil {
		return logFile{}, err
	}
	defer file.Close()
	r, err := binlog.NewReader(file.All())
	if err != nil {
		return logFile{}, err
	}
	first, err := r.Peek()
	if err != nil {
		return logFile{}, err
	}
	began, _ := r.Created()
	if first.Time.Before(began) {
		began = first.Time
	}
	return logFile{logname.Of(r, first, filepath.Base(path)), r.Before(), first.GTID, began}, nil
}

// has reports whether the archive's file of that name is one of the server's.
func (s server) has(log string) bool {
	return slices.ContainsFunc(s.logs, func(f logFile) bool { return f.name == log })
}

// holder returns the file in which the server reached a state. There is none if the file was purged.
func (s server) holder(state gtid.Set) (logFile, bool) {
	for _, f := range slices.Backward(s.logs) {
		if !f.initial.Covers(state) {
			return f, true
		}
	}
	return logFile{}, false
}

// lived reports whether the server's history can have passed through a state by the given time.
func (s server) lived(state gtid.Set, by time.Time) bool {
	f, found := s.holder(state)
	return s.executed.Covers(state) && !(found && f.began.After(by.Add(time.Second)))
}

// restored reports whether the server got the data up to its applied position from a copy, and follows nobody.
func (s server) restored() bool {
	logged := func(f logFile) bool {
		return s.applied.IsMariaDB() && f.first.Seq <= s.applied.Last(f.first.Domain).Seq
	}
	return !s.applied.Empty() && !s.hasSource && !s.unread && !slices.ContainsFunc(s.logs, logged)
}
