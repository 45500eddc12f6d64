package recenttables

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/internal/atrest"
)

var errUnnamed = errors.New("a recent write is not logged in row format, so its tables are unknown")

// addLogged adds the tables of the transactions in the window before the crash, and returns the window's start. A purged log
// may lie in the window, but the server purges none that crash recovery needs.
func (c crash) addLogged(ctx context.Context, keys atrest.Finder, found names) (since time.Time, _ error) {
	for _, path := range slices.Backward(c.logs) {
		file, err := atrest.Open(path, keys)
		if err != nil {
			return since, err
		}
		index, err := indexLog(ctx, file)
		if since.IsZero() {
			since = slices.MinFunc([]time.Time{index.last, c.recovered}, time.Time.Compare).Add(-window)
		}
		first := slices.IndexFunc(index.seconds, func(t binlog.Transaction) bool { return !t.Time.Before(since) })
		if err == nil && first >= 0 {
			err = addMapped(ctx, io.MultiReader(bytes.NewReader(index.header), file.Events(index.seconds[first].From, math.MaxInt64)), found)
		}
		if err = errors.Join(err, file.Close()); err != nil {
			return since, fmt.Errorf("read %s: %w", path, err)
		}
		if first > 0 || index.created.Before(since) {
			break
		}
	}
	return since, nil
}

// logIndex says where a time begins in a binary log, so that only the events after it need decoding.
type logIndex struct {
	header  []byte
	created time.Time
	last    time.Time            // of the last transaction, or else created
	seconds []binlog.Transaction // each that is later than all before it
}

func indexLog(ctx context.Context, file *atrest.Log) (index logIndex, _ error) {
	r, err := binlog.NewReader(file.All())
	if err != nil {
		return index, err
	}
	index.created, _ = r.Created()
	index.header, index.last = r.Header(), index.created
	for ctx.Err() == nil {
		t, err := r.Next()
		if err != nil {
			return index, unlessEnd(err)
		}
		index.last = t.Time
		if n := len(index.seconds); n == 0 || t.Time.After(index.seconds[n-1].Time) {
			index.seconds = append(index.seconds, t)
		}
	}
	return index, ctx.Err()
}

// unlessEnd drops the error at a log's end, which a crash may leave inside a transaction.
func unlessEnd(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, binlog.ErrTruncated) {
		return nil
	}
	return err
}

// addMapped adds the table of each Table_map event. It ignores DDL, which shows in the tables' files.
func addMapped(ctx context.Context, log io.Reader, found names) error {
	const (
		query, loadQuery, tableMap, gtid, compressedQuery = 2, 18, 19, 162, 165 // event types
		flagsAt, standaloneOrDDL                          = 12, 1 | 32          // in a GTID
		bodyLimit                                         = 2 << 10
	)
	r, err := binlog.NewReader(log)
	if err != nil {
		return err
	}
	ddl, named := false, true
	visit := func(e binlog.Event) {
		switch e.Type {
		case gtid:
			ddl = len(e.Body) > flagsAt && e.Body[flagsAt]&standaloneOrDDL != 0
		case tableMap:
			name, ok := mappedTable(e.Body)
			found[name], named = true, named && ok
		case query:
			named = named && (ddl || controlsTransaction(e.Body))
		case loadQuery, compressedQuery:
			named = named && ddl
		}
	}
	for ctx.Err() == nil {
		t, err := r.Events(bodyLimit, visit)
		if !named || t.Incident {
			return errUnnamed
		}
		if err != nil {
			return unlessEnd(err)
		}
	}
	return ctx.Err()
}

// mappedTable reads the two names of a Table_map event. Each has its length before it, and a zero byte after it.
func mappedTable(body []byte) (_ string, ok bool) {
	const namesAt = 8
	if len(body) <= namesAt {
		return "", false
	}
	second := namesAt + int(body[namesAt]) + 2
	if len(body) <= second || len(body) <= second+int(body[second]) {
		return "", false
	}
	return string(body[namesAt+1:second-1]) + "." + string(body[second+1:][:body[second]]), true
}

// controlsTransaction reports whether a Query event is one of those that the server also logs in row format.
func controlsTransaction(body []byte) bool {
	const databaseSizeAt, statusSizeAt, fixed = 8, 11, 13
	if len(body) < fixed {
		return false
	}
	start := fixed + int(binary.LittleEndian.Uint16(body[statusSizeAt:])) + int(body[databaseSizeAt]) + 1
	verb, _, _ := bytes.Cut(body[min(start, len(body)):], []byte(" "))
	return slices.Contains([]string{"BEGIN", "COMMIT", "ROLLBACK", "SAVEPOINT", "XA"}, string(verb))
}
