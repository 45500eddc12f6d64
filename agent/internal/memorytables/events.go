package memorytables

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"errors"
	"io"
	"slices"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/transport/binlogevent"
)

const (
	maxEvent = 16 << 20 // a server splits row events at a few KiB, and a row of a MEMORY table has at most 64 KiB
	idSize   = 6
)

var (
	errEvent      = errors.New("an event of the log is unreadable")
	errDefinition = errors.New("the relay log has its rows with other column types")
	errPartialRow = errors.New("the relay log has only parts of its rows: set binlog_row_image=FULL")
)

// fields reads an event's body. After its end, every field is empty and bad is set.
type fields struct {
	rest []byte
	bad  bool
}

func (f *fields) take(n int) (b []byte) {
	if n < 0 || n > len(f.rest) {
		f.rest, f.bad = nil, true
		return nil
	}
	b, f.rest = f.rest[:n], f.rest[n:]
	return b
}

func (f *fields) fixed(size int) (n int) {
	for i, b := range f.take(size) {
		n |= int(b) << (8 * i)
	}
	return n
}

func (f *fields) packed() int {
	if n := f.fixed(1); n < 251 {
		return n
	}
	return f.fixed(2)
}

func (f *fields) name() string {
	name := f.take(f.fixed(1))
	f.take(1)
	return string(name)
}

func appendPacked(b []byte, n int) []byte {
	if n < 251 {
		return append(b, byte(n))
	}
	return le.AppendUint16(append(b, 252), uint16(n))
}

// inflate undoes MariaDB's log_bin_compress. The first byte's low bits count the bytes of the length, which zlib follows.
func inflate(b []byte) ([]byte, error) {
	f := fields{rest: b}
	f.take(f.fixed(1) & 7)
	in, err := zlib.NewReader(bytes.NewReader(f.rest))
	if err == nil {
		b, err = io.ReadAll(io.LimitReader(in, maxEvent))
	}
	if err != nil {
		return nil, errEvent
	}
	return b, nil
}

// statementOf returns the statement of an event, unless that only begins or ends a transaction.
func statementOf(e binlog.Event) (database, statement string, ok bool) {
	if e.Type != binlogevent.Query && e.Type != binlogevent.CompressedQuery && e.Type != binlogevent.LoadQuery {
		return "", "", false
	}
	_, db, text := binlogevent.SplitQuery(e.Body, e.Type == binlogevent.LoadQuery)
	if e.Type == binlogevent.CompressedQuery {
		text, _ = inflate(text) // an unreadable statement is still one
	}
	for _, control := range []string{"BEGIN", "COMMIT", "ROLLBACK", "SAVEPOINT ", "XA "} {
		if bytes.HasPrefix(text, []byte(control)) {
			return "", "", false
		}
	}
	return string(db), string(text), true
}

// rowEvent describes a type of row event.
type rowEvent struct{ before, after, extra, compressed bool }

var rowEvents = map[byte]rowEvent{
	23: {after: true}, 24: {before: true, after: true}, 25: {before: true},
	166: {after: true, compressed: true}, 167: {before: true, after: true, compressed: true}, 168: {before: true, compressed: true},

	binlogevent.WriteRows:  {after: true, extra: true},
	binlogevent.UpdateRows: {before: true, after: true, extra: true},
	binlogevent.DeleteRows: {before: true, extra: true},
}

// change is one of a row. An insert has no row before it, and a delete none after it.
type change struct{ before, after string }

// layout is how row events hold a table's rows.
type layout struct {
	name    Name
	columns []column
}

func (l layout) bitmap() []byte { return make([]byte, (len(l.columns)+7)/8) }

// types is the part of a table map that decides how rows are read.
func (l layout) types() []byte {
	types := appendPacked(nil, len(l.columns))
	var metadata []byte
	for _, c := range l.columns {
		types, metadata = append(types, c.kind), append(metadata, c.metadata...)
	}
	return append(appendPacked(types, len(metadata)), metadata...)
}

// mapped reads a table map. The table's row events then begin with id.
func (l layout) mapped(body []byte) (id int, mine bool, _ error) {
	f := fields{rest: body}
	id = f.fixed(idSize)
	f.take(2)
	if (Name{f.name(), f.name()}) != l.name {
		return id, false, nil
	}
	if !bytes.HasPrefix(f.rest, l.types()) {
		return id, true, errDefinition
	}
	return id, true, nil
}

// changes reads a row event of the table.
func (l layout) changes(kind rowEvent, body []byte) (list []change, err error) {
	f := fields{rest: body}
	f.take(idSize + 2)
	if kind.extra {
		f.take(f.fixed(2) - 2)
	}
	if f.packed() != len(l.columns) {
		return nil, errDefinition
	}
	if !l.allPresent(&f) || kind.before && kind.after && !l.allPresent(&f) {
		return nil, errPartialRow
	}
	if kind.compressed {
		if f.rest, err = inflate(f.rest); err != nil {
			return nil, err
		}
	}
	for len(f.rest) > 0 {
		var c change
		if kind.before {
			c.before = l.takeRow(&f)
		}
		if kind.after {
			c.after = l.takeRow(&f)
		}
		list = append(list, c)
	}
	if f.bad {
		return nil, errEvent
	}
	return list, nil
}

func (l layout) allPresent(f *fields) bool {
	present := f.take(len(l.bitmap()))
	for i := range l.columns {
		if f.bad || present[i/8]&(1<<(i%8)) == 0 {
			return false
		}
	}
	return true
}

func (l layout) takeRow(f *fields) string {
	row := l.bitmap()
	nulls := f.take(len(row))
	for i, c := range l.columns {
		switch bit := byte(1) << (i % 8); {
		case f.bad:
		case nulls[i/8]&bit != 0:
			row[i/8] |= bit
		default:
			row = c.put(row, c.take(f))
		}
	}
	return string(row)
}

func event(kind byte, body []byte) []byte {
	e := append(make([]byte, binlogevent.HeaderSize), body...)
	binlogevent.Header{Time: 1, Type: kind, Server: 1, Size: uint32(len(e))}.Put(e)
	return e
}

func binlogStatement(events ...[]byte) string {
	return "BINLOG '" + base64.StdEncoding.EncodeToString(slices.Concat(events...)) + "'"
}

// formatStatement must precede a session's row events. It names a version from before checksums, which both flavours read.
func formatStatement() string {
	const versionSize, logVersion = 50, 4
	fixedSizes := make([]byte, binlogevent.DeleteRows) // by type, from 1
	fixedSizes[binlogevent.TableMap-1] = idSize + 2
	fixedSizes[binlogevent.WriteRows-1], fixedSizes[binlogevent.DeleteRows-1] = idSize+4, idSize+4
	version := make([]byte, versionSize)
	copy(version, "5.5.99")
	return binlogStatement(event(binlogevent.FormatDescription,
		slices.Concat(little(logVersion, 2), version, little(0, 4), []byte{binlogevent.HeaderSize}, fixedSizes)))
}

// statement inserts or deletes rows. Without rows it only opens the table, by an event for a table that no map names.
func (l layout) statement(kind byte, rows []byte) string {
	const exactBits, endsStatement, noExtra = 1, 1, 2
	nullable, present := l.bitmap(), l.bitmap()
	for i, c := range l.columns {
		present[i/8] |= 1 << (i % 8)
		if c.nullable {
			nullable[i/8] |= 1 << (i % 8)
		}
	}
	name := func(text string) []byte { return slices.Concat([]byte{byte(len(text))}, []byte(text), []byte{0}) }
	id := uint64(1)
	tableMap := slices.Concat(little(id, idSize), little(exactBits, 2), name(l.name.Database), name(l.name.Table), l.types(), nullable)
	if len(rows) == 0 {
		id++
	}
	body := slices.Concat(little(id, idSize), little(endsStatement, 2), little(noExtra, 2), appendPacked(nil, len(l.columns)), present, rows)
	return binlogStatement(event(binlogevent.TableMap, tableMap), event(kind, body))
}
