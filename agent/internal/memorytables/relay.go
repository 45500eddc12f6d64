package memorytables

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/binlogevent"
	"github.com/zerokeeper/zero/transport/gtid"
)

// maxRelayFiles bounds the files that are open at once. Each connection to the source begins one.
const maxRelayFiles = 64

var (
	errStatement = errors.New("the relay log has DDL or a write in statement format that is not applied yet")
	errBacklog   = errors.New("too many of its changes are not applied yet")
	errBehind    = errors.New("the relay log lacks the primary's newest transactions")
)

// logs is a reader of consecutive files, because a transaction can span two relay logs.
type logs struct {
	*binlog.Reader
	files []*atrest.Log
	shift int64 // turns an offset of the reader into one of the first file
}

// openLogs begins at a transaction's offset in the first file, or with 0 at its first event.
func openLogs(paths []string, offset int64, keys atrest.Finder) (l logs, err error) {
	defer func() {
		if err != nil {
			l.close()
		}
	}()
	var parts []io.Reader
	for i, path := range paths {
		file, err := atrest.Open(path, keys)
		if err != nil {
			return l, err
		}
		l.files = append(l.files, file)
		head, err := binlog.NewReader(file.All())
		if err != nil && i > 0 { // the server is creating it
			break
		} else if err != nil {
			return l, err
		}
		from := int64(len(head.Header()))
		if i == 0 {
			l.shift = max(0, offset-from)
			parts, from = append(parts, bytes.NewReader(head.Header())), from+l.shift
		}
		parts = append(parts, file.Events(from, math.MaxInt64))
	}
	l.Reader, err = binlog.NewReader(io.MultiReader(parts...))
	return l, err
}

func (l logs) close() {
	for _, file := range l.files {
		_ = file.Close() // it was only read
	}
}

// backlog collects the changes of one table that a stopped applier has yet to apply.
type backlog struct {
	layout
	reached gtid.Set // what is applied, or has been read
	until   gtid.Set // empty: the relay log's end
	changes []change

	size int
	id   int   // of the table in the current statement; -1: none
	stop error // why the reading ends after this transaction
}

// read returns why it has ended early. changes then has those so far.
func (b *backlog) read(ctx context.Context, c *core.Session, r *core.Replication) error {
	paths, err := relayFiles(ctx, c, r)
	if err != nil {
		return err
	}
	first := slices.IndexFunc(paths, func(path string) bool { return filepath.Base(path) == filepath.Base(r.RelayFile) })
	offset := int64(r.RelayPos)
	if domains, _ := b.reached.IDs(); first < 0 || len(domains) > 1 { // MariaDB applies domains out of order, and the position is the newest one's
		first, offset = max(first, 0), 0
	}
	for paths = paths[first:]; len(paths) > 0; paths, offset = paths[1:], 0 {
		err = b.readFiles(ctx, paths[:min(len(paths), maxRelayFiles)], offset, c.KeyFinder(ctx))
		// A lost connection leaves half a transaction at a file's end, and the next file has it again.
		if len(b.changes) > 0 || !b.until.Empty() || !errors.Is(err, binlog.ErrCorrupt) {
			break
		}
	}
	return err
}

// relayFiles returns the paths of a connection's relay log, oldest first.
func relayFiles(ctx context.Context, c *core.Session, r *core.Replication) (paths []string, _ error) {
	base, err := c.Value(ctx, "find the relay log", "SELECT COALESCE(NULLIF(@@relay_log_basename, ''), @@datadir)")
	if err != nil {
		return nil, err
	}
	dir, stem := filepath.Dir(base), strings.TrimSuffix(filepath.Base(r.RelayFile), filepath.Ext(r.RelayFile))
	files, err := os.ReadDir(dir)
	for _, file := range files {
		if number, ok := strings.CutPrefix(file.Name(), stem+"."); ok && strings.Trim(number, "0123456789") == "" {
			paths = append(paths, filepath.Join(dir, file.Name()))
		}
	}
	slices.SortStableFunc(paths, func(a, b string) int { return len(a) - len(b) })
	return paths, err
}

func (b *backlog) readFiles(ctx context.Context, paths []string, offset int64, keys atrest.Finder) error {
	in, err := openLogs(paths, offset, keys)
	if err != nil {
		return fmt.Errorf("read the relay log: %w", err)
	}
	defer in.close()
	for b.until.Empty() || !b.reached.Covers(b.until) {
		err := b.readTransaction(in.Reader)
		switch ended := err == io.EOF || errors.Is(err, binlog.ErrTruncated); {
		case ended && b.until.Empty():
			return nil
		case ended:
			return errBehind
		case err != nil:
			return fmt.Errorf("read the relay log: %w", err)
		case b.stop != nil:
			return b.stop
		case ctx.Err() != nil:
			return ctx.Err()
		}
	}
	return nil
}

func (b *backlog) readTransaction(in *binlog.Reader) error {
	t, err := in.Peek()
	if err != nil {
		return err
	}
	id, err := gtid.Parse(t.ID())
	if err != nil {
		return err
	}
	if b.reached.Covers(id) {
		_, err := in.Next()
		return err
	}
	whole := len(b.changes)
	b.id = -1
	if _, err := in.Events(maxEvent, b.event); err != nil {
		b.changes = b.changes[:whole]
		return err
	}
	b.reached = b.reached.Union(id)
	return nil
}

func (b *backlog) event(e binlog.Event) {
	var err error
	if kind, hasRows := rowEvents[e.Type]; hasRows {
		err = b.addRows(kind, e)
	} else if e.Type == binlogevent.TableMap {
		err = b.addMap(e)
	} else if _, _, found := statementOf(e); found {
		err = errStatement
	}
	if b.stop == nil {
		b.stop = err
	}
}

func (b *backlog) addMap(e binlog.Event) error {
	id, mine, err := b.mapped(e.Body)
	if mine && err == nil {
		b.id = id
	} else if id == b.id {
		b.id = -1
	}
	return err
}

func (b *backlog) addRows(kind rowEvent, e binlog.Event) error {
	switch f := (fields{rest: e.Body}); {
	case f.fixed(idSize) != b.id:
		return nil
	case e.Cut:
		return errEvent
	case b.size > maxBytes:
		return errBacklog
	}
	changes, err := b.layout.changes(kind, e.Body)
	for _, c := range changes {
		b.size += len(c.before) + len(c.after) + rowOverhead
	}
	b.changes = append(b.changes, changes...)
	return err
}
