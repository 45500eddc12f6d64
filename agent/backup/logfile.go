package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"path/filepath"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/internal/logname"
	"github.com/zerokeeper/zero/agent/mysql"
)

// segmentSize ends a segment at the next commit, in bytes before compression.
const segmentSize = 64 << 20

// logFile is an open binary log file of the server.
type logFile struct {
	*os.File
	info        os.FileInfo
	id          string // empty while the file has no committed transaction and no incident
	segmentSize int64
	serverID    uint32
	header      []byte
	initial     mysql.GTIDState
	end         int64           // of the committed part
	final       mysql.GTIDState // the next file's initial state; nil for the current file
	// settled means that every transaction of the earlier files is committed.
	settled bool
}

// openClosed opens a file that next follows.
func openClosed(path, next string) (*logFile, error) {
	after, err := openLog(next, 0)
	if err != nil {
		return nil, err
	}
	defer after.Close()
	f, err := openLog(path, math.MaxInt64)
	if err != nil {
		return nil, err
	}
	if f.final = after.initial; f.id == "" && !f.initial.Contains(f.final) {
		return nil, errors.Join(fmt.Errorf("%s: %w: its transactions are missing", path, binlog.ErrCorrupt), f.Close())
	}
	return f, nil
}

func openLog(path string, committed int64) (*logFile, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	f := &logFile{File: file, segmentSize: segmentSize}
	if err := f.identify(committed); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", path, err), file.Close())
	}
	return f, nil
}

func (f *logFile) identify(committed int64) (err error) {
	if f.info, err = f.Stat(); err != nil {
		return err
	}
	r, err := binlog.NewReader(f)
	if err != nil {
		return err
	}
	first, err := r.Peek()
	// A crash may tear the first transaction. The checkpoint follows the initial state, so that state is whole.
	if err != nil && (err != io.EOF && !torn(err) || r.Checkpoint() == "") {
		return err
	}
	_, serverID := r.Created()
	f.header, f.initial, f.serverID, f.end = r.Header(), r.Initial(), serverID, min(committed, f.info.Size())
	begun := err == nil && first.From < f.end
	if begun || err != nil && first.Incident {
		f.id = logname.Of(r, first, f.base())
	}
	f.settled = begun || filepath.Base(r.Checkpoint()) == f.info.Name()
	return nil
}

func torn(err error) bool {
	return errors.Is(err, binlog.ErrTruncated) || errors.Is(err, binlog.ErrCorrupt)
}

// content returns the bytes of a segment.
func (f *logFile) content(from, to int64) io.Reader {
	from = max(from, int64(len(f.header)))
	return io.MultiReader(bytes.NewReader(f.header), io.NewSectionReader(f, from, to-from))
}

// scan describes the segment that begins at from with the state before, and ends by limit or when writers is full.
// It returns io.EOF if no transaction and no incident is left.
func (f *logFile) scan(from, limit int64, before string, writers *outline) (Segment, error) {
	s := Segment{Format: format, Log: f.id, ServerID: f.serverID, File: f.base(), From: from, Before: before}
	state, err := mysql.ParseGTIDState(before)
	if err != nil {
		return s, err
	}
	r, err := binlog.NewReader(f.content(from, limit))
	if err != nil {
		return s, err
	}
	var t, last binlog.Transaction
	for last.To < f.segmentSize && !writers.full() {
		if t, err = r.Next(); err != nil {
			break
		}
		last, state[mysql.Origin{Domain: t.GTID.Domain, Server: t.GTID.Server}] = t, t.GTID.Seq
		s.count(t)
		writers.add(t)
	}
	shift := max(0, from-int64(len(f.header))) // from offsets in the segment to offsets in the file
	switch {
	case s.Transactions > 0: // the next scan meets the error again
		s.Size, s.To = last.To, last.To+shift
		s.LastGTID, s.After, s.Outline = last.GTID.String(), state.String(), writers.String()
		return s, nil
	case err == io.EOF && f.final != nil && !state.Contains(f.final):
		err = fmt.Errorf("%w: transactions are missing at the end", binlog.ErrCorrupt)
	case err == io.EOF, torn(err) && f.final != nil && maps.Equal(state, f.final): // crash recovery dropped the torn end too
		if !t.Incident {
			return s, io.EOF
		}
		s.Size, s.To = limit-shift, limit
		s.Incident, s.After, s.FirstTime, s.LastTime = true, before, t.Time, t.Time
		return s, nil
	}
	return s, fmt.Errorf("%s after offset %d: %w", f.Name(), from, err)
}

// count adds a transaction. Times in a binary log do not always rise.
func (s *Segment) count(t binlog.Transaction) {
	if s.Transactions++; s.Transactions == 1 {
		s.FirstGTID, s.FirstTime = t.GTID.String(), t.Time
	}
	if t.Time.Before(s.FirstTime) {
		s.FirstTime = t.Time
	}
	if t.Time.After(s.LastTime) {
		s.LastTime = t.Time
	}
}
