package memorytables

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// Name names a table.
type Name struct{ Database, Table string }

func (n Name) String() string { return n.Database + "." + n.Table }
func (n Name) quoted() string { return sqlquote.Name(n.Database) + "." + sqlquote.Name(n.Table) }

// MarshalText joins the parts with a zero, which no name has.
func (n Name) MarshalText() ([]byte, error) { return []byte(n.Database + "\x00" + n.Table), nil }

// UnmarshalText undoes MarshalText.
func (n *Name) UnmarshalText(text []byte) error {
	n.Database, n.Table, _ = strings.Cut(string(text), "\x00")
	return nil
}

// doubt is why a replica's table may have other rows than the primary's.
type doubt string

const (
	unchecked doubt = "unchecked" // it had all rows under the former primary, but the new one may have emptied its own
	missing   doubt = "missing"   // it has only a part of its rows
	converted doubt = "converted" // it had only a part when it got another engine
)

type doubts map[Name]doubt

// with returns the tables that have one of the doubts, in order.
func (d doubts) with(these ...doubt) []Name {
	return slices.DeleteFunc(
		slices.SortedFunc(maps.Keys(d), func(a, b Name) int { return strings.Compare(a.String(), b.String()) }),
		func(n Name) bool { return !slices.Contains(these, d[n]) })
}

func (d doubts) leftMemory(table Name) {
	if d[table] == unchecked {
		delete(d, table)
	} else if d[table] == missing {
		d[table] = converted
	}
}

// record is the content of statefile.MemoryTables.
type record struct {
	Started    int64  `json:"started"`    // the server's process, when its MEMORY tables were last listed
	Generation uint64 `json:"generation"` // the group's last committed switch at that time
	Doubts     doubts `json:"doubts,omitempty"`

	// Doubts has followed the server's binary log up to here.
	File   string `json:"file,omitempty"`
	Offset int64  `json:"offset,omitempty"`
}

// followLog reads the server's binary log to its end, for statements that rename, convert or replace a table in doubt.
func (r *record) followLog(ctx context.Context, c *core.Session) error {
	paths, err := c.BinlogPaths(ctx)
	if err != nil {
		return err
	}
	v, err := c.Settings(ctx, "read the settings", "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('server_id', 'server_uuid', 'lower_case_table_names')")
	if err != nil {
		return err
	}
	first := slices.IndexFunc(paths, func(path string) bool { return filepath.Base(path) == r.File })
	for _, path := range paths[max(first, 0):] { // without that file, the log was purged or reset
		if filepath.Base(path) != r.File {
			r.File, r.Offset = filepath.Base(path), 0
		}
		err := r.followFile(ctx, path, c.KeyFinder(ctx), v)
		if errors.Is(err, binlog.ErrCorrupt) && r.Offset > 0 { // a reset has given the name to another file
			r.Offset = 0
			err = r.followFile(ctx, path, c.KeyFinder(ctx), v)
		}
		if torn := errors.Is(err, binlog.ErrCorrupt) && path != paths[len(paths)-1]; err != nil && !torn {
			return fmt.Errorf("read the binary log: %w", err)
		}
	}
	return nil
}

func (r *record) followFile(ctx context.Context, path string, keys atrest.Finder, variables core.Record) error {
	in, err := openLogs([]string{path}, r.Offset, keys)
	if err != nil {
		return err
	}
	defer in.close()
	if info, err := in.files[0].Stat(); err != nil {
		return err
	} else if in.files[0].End(info) < r.Offset {
		return binlog.ErrCorrupt
	}
	for ctx.Err() == nil {
		var database, statement string
		t, err := in.Events(maxEvent, func(e binlog.Event) {
			if db, text, ok := statementOf(e); ok {
				database, statement = db, text
			}
		})
		if err == io.EOF || errors.Is(err, binlog.ErrTruncated) {
			return nil
		} else if err != nil {
			return err
		}
		// The server's own TRUNCATE only says that it has lost the rows.
		own := uint64(t.GTID.Server) == variables.Uint("server_id") || strings.HasPrefix(t.ID(), variables["server_uuid"]+":")
		if statement != "" && !own {
			r.Doubts.follow(database, statement, variables.Uint("lower_case_table_names") != 0)
		}
		r.Offset = t.To + in.shift
	}
	return ctx.Err()
}
