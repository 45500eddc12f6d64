package binlogcut

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/transport/binlogevent"
	"github.com/zerokeeper/zero/transport/gtid"
)

var (
	errNotInnoDB = errors.New("only row changes of InnoDB are cut, and never DDL, XA, other engines or the statement format")
	errNotAtEnd  = errors.New("the transactions that the primary lacks are not the end of the last binary log")
	errClosed    = errors.New("the server has closed its binary log, and so has committed all of it")
)

// tail is the end of a binary log, from the first transaction that the primary lacks.
type tail struct {
	header   []byte // the log's magic bytes and format description
	from, to int64  // the offsets of the whole transactions
	gtids    gtid.Set
	began    time.Time // when the first was logged
}

// findTail reads a log that ends at an offset. The tail has no GTIDs if the primary has every whole transaction.
func findTail(log *atrest.Log, end int64, primary gtid.Set) (tail, error) {
	r, err := binlog.NewReader(log.Events(0, end))
	if err != nil {
		return tail{}, err
	}
	first, err := r.Peek() // reads the set of the earlier logs
	if err == nil {
		first, err = firstLacking(log, r.Header(), end, primary)
	}
	switch {
	case err == io.EOF, errors.Is(err, binlog.ErrTruncated): // recovery drops a torn transaction by itself
		return tail{}, nil
	case err != nil:
		return tail{}, err
	case !r.InUse():
		return tail{}, errClosed
	case !primary.Covers(r.Before()):
		return tail{}, errNotAtEnd
	}
	t := tail{header: r.Header(), from: first.From, began: first.Time}
	err = t.examine(log, end)
	if errors.Is(err, binlog.ErrCorrupt) {
		err = t.examineWithoutZeros(log, end)
	}
	if err == nil && !t.gtids.Intersect(primary).Empty() {
		err = errNotAtEnd
	}
	return t, err
}

// firstLacking returns the first whole transaction near the log's end that the primary lacks, with its offset in From.
func firstLacking(log *atrest.Log, header []byte, end int64, primary gtid.Set) (binlog.Transaction, error) {
	from, err := skipShared(log, header, end, primary)
	if err != nil {
		return binlog.Transaction{}, err
	}
	r, err := binlog.NewReader(excerpt(log, header, from, end))
	if err != nil {
		return binlog.Transaction{}, err
	}
	t, err := r.Next()
	for err == nil && t.MySQL.In(primary) {
		t, err = r.Next()
	}
	t.From += from - int64(len(header))
	return t, err
}

// examine sets to and gtids. It fails if recovery would not roll back one of the transactions.
func (t *tail) examine(log *atrest.Log, end int64) error {
	r, err := binlog.NewReader(excerpt(log, t.header, t.from, end))
	if err != nil {
		return err
	}
	var found binlog.Collector
	for {
		var seen contents
		next, err := r.Events(queryHead, seen.add)
		switch {
		case seen.other, next.Incident, err == nil && !seen.xid:
			return fmt.Errorf("%s: %w", next.ID(), errNotInnoDB)
		case err == io.EOF && t.to != end: // a rotation follows, which has waited for all commits
			return errNotAtEnd
		case err == io.EOF, errors.Is(err, binlog.ErrTruncated):
			t.gtids = found.Set()
			return t.gtids.Err()
		case err != nil:
			return err
		}
		found.Add(next.MySQL)
		t.to = t.from + next.To - int64(len(t.header))
	}
}

// examineWithoutZeros repeats examine for a log that ends in zeros. A power cut can leave those in place of an unsynced write.
func (t *tail) examineWithoutZeros(log *atrest.Log, end int64) error {
	whole, block := cmp.Or(t.to, t.from), make([]byte, 64<<10)
	for end > whole {
		part := block[:min(int64(len(block)), end-whole)]
		if _, err := log.ReadAt(part, end-int64(len(part))); err != nil {
			return err
		}
		written := len(bytes.TrimRight(part, "\x00"))
		end -= int64(len(part) - written)
		if written > 0 {
			break
		}
	}
	return t.examine(log, end)
}

// queryHead is enough of a query event to reach its statement's first word.
const queryHead = 8 << 10

// contents classifies a transaction's events. In the row format, MySQL logs the changes of an engine without transactions
// apart from InnoDB's, and ends them with the statement COMMIT instead of an XID event.
type contents struct {
	xid   bool // the last event is an XID event
	other bool // an event does not belong to a change of InnoDB rows
}

func (c *contents) add(e binlog.Event) {
	c.xid = e.Type == binlogevent.XID
	switch e.Type {
	case binlogevent.GTID, binlogevent.TaggedGTID, binlogevent.TableMap, binlogevent.RowsQuery, binlogevent.WriteRows, binlogevent.UpdateRows, binlogevent.DeleteRows, binlogevent.PartialUpdateRows, binlogevent.XID:
	case binlogevent.Query:
		_, _, text := binlogevent.SplitQuery(e.Body, false)
		c.other = c.other || string(text) != "BEGIN" && !bytes.HasPrefix(text, []byte("SAVEPOINT "))
	default:
		c.other = true
	}
}
