package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/internal/logname"
	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// segmentSize ends a segment at the next commit, in bytes before compression.
const segmentSize = 64 << 20

// errAnonymous refuses a transaction that no restore could tell from another.
var errAnonymous = errors.New("a transaction has no GTID, so the file is from before gtid_mode=ON: remove it with PURGE BINARY LOGS")

// errWouldDecrypt keeps what a server encrypts out of an archive in plain text.
var errWouldDecrypt = fmt.Errorf("%w: the server encrypts its binary log: encrypt the archive with --backup-recipients, "+
	"or accept plain text with --backup-recipients %s", crypt.ErrPlainText, crypt.None)

// logFacts is what a server's files do not tell. The zero value suits MariaDB without encrypt_binlog.
type logFacts struct {
	keys atrest.Finder
	// mayDecrypt means that the archive is encrypted, or that the operator has asked for plain text.
	mayDecrypt bool

	// The others are MySQL's.
	uuid string
	// purged precedes every file. A file's own start lacks what a clone or a restore has brought.
	purged gtid.Set
	// executed tells the committed transactions of the current file from those that wait for a replica.
	executed gtid.Set
}

// factsOf takes the zero end for files of MariaDB. The result outlasts the caller's context.
func (h *host) factsOf(end mysql.CommittedEnd) logFacts {
	return logFacts{
		keys: mysql.KeyFinder(context.Background(), h.Server), mayDecrypt: h.Keys.Chosen(),
		uuid: end.ServerUUID, purged: stateOf(end.Purged), executed: stateOf(end.Executed),
	}
}

// logFile is an open binary log file of the server.
type logFile struct {
	*atrest.Log
	info        os.FileInfo
	id          string // empty while the file has no committed transaction and no incident
	segmentSize int64
	serverID    uint32
	header      []byte
	mySQL       bool
	facts       logFacts
	initial     gtid.Set
	end         int64     // of the committed part; on MySQL, see committed
	final       *gtid.Set // the next file's initial state; nil for the current file
	// settled means that every transaction of the earlier files is committed.
	settled bool
}

// openClosed opens a file that next follows.
func (facts logFacts) openClosed(path, next string) (*logFile, error) {
	after, err := facts.open(next, 0, nil)
	if err != nil {
		return nil, err
	}
	defer after.Close()
	f, err := facts.open(path, math.MaxInt64, &after.initial)
	if err != nil {
		return nil, err
	}
	if f.id == "" && !f.initial.Covers(after.initial) {
		return nil, errors.Join(fmt.Errorf("%s: %w: its transactions are missing", path, binlog.ErrCorrupt), f.Close())
	}
	return f, nil
}

func (facts logFacts) open(path string, committed int64, final *gtid.Set) (*logFile, error) {
	file, err := atrest.Open(path, facts.keys)
	if err != nil {
		return nil, err
	}
	f := &logFile{Log: file, segmentSize: segmentSize, facts: facts, final: final}
	if err := f.identify(committed); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", path, err), file.Close())
	}
	return f, nil
}

func (f *logFile) identify(committed int64) (err error) {
	if f.info, err = f.Stat(); err != nil {
		return err
	}
	r, err := binlog.NewReader(f.All())
	if err != nil {
		return err
	}
	first, err := r.Peek()
	// A crash may tear the first transaction. MariaDB's checkpoint follows the initial state, so that state is whole.
	f.mySQL = r.MySQL()
	if err != nil && (err != io.EOF && !torn(err) || !f.mySQL && r.Checkpoint() == "") {
		return err
	}
	if f.initial = r.Before().Union(f.facts.purged); f.initial.Err() != nil {
		return f.initial.Err()
	}
	_, f.serverID = r.Created()
	f.header, f.end = r.Header(), min(committed, f.End(f.info))
	begun := err == nil && first.From < f.end && f.committed(first)
	if begun || err != nil && first.Incident {
		f.id = logname.Of(r, first, f.base())
	}
	f.settled = begun || filepath.Base(r.Checkpoint()) == f.info.Name() || f.mySQL && f.facts.executed.Covers(f.initial)
	return nil
}

// committed reports whether a transaction before end is committed. MySQL logs a commit, and then waits for a replica.
func (f *logFile) committed(t binlog.Transaction) bool {
	return !f.mySQL || f.final != nil || t.MySQL.Number == 0 || t.MySQL.In(f.facts.executed)
}

func torn(err error) bool {
	return errors.Is(err, binlog.ErrTruncated) || errors.Is(err, binlog.ErrCorrupt)
}

// content returns the bytes of a segment.
func (f *logFile) content(from, to int64) io.Reader {
	from = max(from, int64(len(f.header)))
	return io.MultiReader(bytes.NewReader(f.header), f.Events(from, to))
}

// scan describes the segment that begins at from with the state before, and ends by limit or when writers is full.
// It returns io.EOF if no transaction and no incident is left.
func (f *logFile) scan(from, limit int64, before string, writers *outline) (Segment, error) {
	s := Segment{Format: format, Log: f.id, ServerID: f.serverID, File: f.base(), From: from, Before: before}
	if f.Encrypted() && !f.facts.mayDecrypt {
		return s, errWouldDecrypt
	}
	var sum tally
	if f.mySQL {
		s.Format, s.ServerUUID, sum = MySQLFormat, f.facts.uuid, &runList{before: stateOf(before)}
	} else {
		state, err := mysql.ParseGTIDState(before)
		if err != nil {
			return s, err
		}
		sum = stateTally{writers, state}
	}
	r, err := binlog.NewReader(f.content(from, limit))
	if err != nil {
		return s, err
	}
	var t, last binlog.Transaction
	for last.To < f.segmentSize && !sum.full() {
		if t, err = f.next(r); err != nil {
			break
		}
		last = t
		s.count(t)
		sum.add(t)
	}
	state, outline := sum.result()
	shift := max(0, from-int64(len(f.header))) // from offsets in the segment to offsets in the file
	switch whole := state.Union(f.facts.purged); {
	case state.Err() != nil:
		err = state.Err()
	case s.Transactions > 0: // the next scan meets the error again
		s.Size, s.To = last.To, last.To+shift
		s.LastGTID, s.After, s.Outline = last.ID(), state.String(), outline
		return s, nil
	case err == io.EOF && f.final != nil && !whole.Covers(*f.final):
		err = fmt.Errorf("%w: transactions are missing at the end", binlog.ErrCorrupt)
	case err == io.EOF, torn(err) && f.final != nil && whole.Equal(*f.final): // crash recovery dropped the torn end too
		if !t.Incident {
			return s, io.EOF
		}
		s.Size, s.To = limit-shift, limit
		s.Incident, s.After, s.FirstTime, s.LastTime = true, before, t.Time, t.Time
		return s, nil
	}
	return s, fmt.Errorf("%s after offset %d: %w", f.Name(), from, err)
}

// next returns the next committed transaction, or io.EOF.
func (f *logFile) next(r *binlog.Reader) (binlog.Transaction, error) {
	t, err := r.Next()
	switch {
	case err != nil || !f.mySQL:
		return t, err
	case t.MySQL.Number == 0:
		return t, errAnonymous
	case t.MySQL.In(f.facts.purged):
		return t, fmt.Errorf("%w: the server has just purged or replaced the file", ErrNotNow)
	case !f.committed(t):
		return binlog.Transaction{}, io.EOF
	}
	return t, nil
}

// count adds a transaction. Times in a binary log do not always rise.
func (s *Segment) count(t binlog.Transaction) {
	if s.Transactions++; s.Transactions == 1 {
		s.FirstGTID, s.FirstTime = t.ID(), t.Time
	}
	s.LostEvents = s.LostEvents || t.Incident
	if t.Time.Before(s.FirstTime) {
		s.FirstTime = t.Time
	}
	if t.Time.After(s.LastTime) {
		s.LastTime = t.Time
	}
}
