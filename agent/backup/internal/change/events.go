package change

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/transport/binlogevent"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

var (
	rowEvents = map[byte]Kind{
		23: Insert, 24: Update, 25: Delete, 30: Insert, 31: Update, 32: Delete, 39: Update,
		166: Insert, 167: Update, 168: Delete, 169: Insert, 170: Update, 171: Delete, // compressed
	}
	// quietEvents change no table: a statement's variables, the file of LOAD DATA, GTIDs and commits.
	quietEvents = map[byte]bool{5: true, 9: true, 11: true, 13: true, 14: true, 16: true, 17: true, 33: true, 34: true, 38: true, 42: true, 162: true}
)

const (
	maxStatement  = 1 << 20 // bytes that are analysed
	maxAnnotation = 1 << 10 // bytes
	maxChanges    = 1 << 14 // of one transaction
)

var le = binary.LittleEndian

// Next returns r's next transaction with its distinct changes. Each keeps the first statement that caused it.
func Next(r *binlog.Reader) (binlog.Transaction, []Change, error) {
	var d decoder
	tx, err := r.Events(maxStatement, func(e binlog.Event) { d.decode(e.Type, e.Body, e.Cut) })
	if tx.Incident {
		d.add(Change{Kind: Other, Unknown: true, Statement: "(the server failed to log some changes)"})
	}
	return tx, d.changes, err
}

// decoder receives the events of one transaction.
type decoder struct {
	tables     map[[6]byte][2]string // database and name
	annotation string
	changes    []Change
	seen       map[Change]bool
}

// decode takes one event. cut means that body lacks its end.
func (d *decoder) decode(kind byte, body []byte, cut bool) {
	understood := true
	switch change, rows := rowEvents[kind]; {
	case rows:
		understood = d.rows(change, body)
	case kind == binlogevent.RowsFragment:
		understood = d.fragment(body)
	case kind == binlogevent.TableMap:
		understood = d.tableMap(body)
	case kind == binlogevent.AnnotateRows, kind == binlogevent.RowsQuery:
		if kind == binlogevent.RowsQuery {
			body = body[min(1, len(body)):]
		}
		d.annotation = statement{text: string(body[:min(len(body), maxAnnotation)]), cut: cut || len(body) > maxAnnotation}.outline()
	case kind == binlogevent.Query, kind == binlogevent.CompressedQuery, kind == binlogevent.LoadQuery:
		var s statement
		if s, understood = readQuery(kind, body, cut); understood {
			for _, c := range s.changes() {
				d.add(c)
			}
		}
		d.annotation = ""
	default:
		understood = quietEvents[kind] || kind == binlogevent.Incident
	}
	if !understood {
		d.add(Change{Kind: Other, Unknown: true, Statement: fmt.Sprintf("(an unreadable event of type %d)", kind)})
	}
}

func (d *decoder) tableMap(body []byte) bool {
	var names [2]string
	rest := body[min(8, len(body)):]
	for i := range names {
		if len(rest) == 0 || len(rest) < int(rest[0])+2 {
			return false
		}
		size := int(rest[0])
		names[i], rest = string(rest[1:1+size]), rest[size+2:]
	}
	if d.tables == nil {
		d.tables = map[[6]byte][2]string{}
	}
	d.tables[[6]byte(body)] = names
	return true
}

func (d *decoder) rows(kind Kind, body []byte) bool {
	if len(body) < 6 {
		return false
	}
	names, mapped := d.tables[[6]byte(body)]
	d.add(Change{Kind: kind, Object: Table, Database: names[0], Name: names[1], Unknown: !mapped, Statement: d.annotation})
	return true
}

// fragment reads the start of the row event in its first piece. A piece begins with the count of pieces, its number and flags.
func (d *decoder) fragment(body []byte) bool {
	const fixed, hasSize, sizeBytes = 9, 1, 8
	if len(body) < fixed {
		return false
	}
	if le.Uint32(body[4:]) > 1 {
		return true
	}
	event := body[fixed:]
	if body[fixed-1]&hasSize != 0 {
		event = event[min(sizeBytes, len(event)):]
	}
	if len(event) < binlogevent.HeaderSize {
		return false
	}
	kind, rows := rowEvents[binlogevent.HeaderOf(event).Type]
	return rows && d.rows(kind, event[binlogevent.HeaderSize:])
}

func (d *decoder) add(c Change) {
	if len(d.changes) >= maxChanges {
		c = Change{Kind: c.Kind, Unknown: true, Statement: "(more tables)"}
	}
	key := c
	key.Statement = ""
	if d.seen[key] {
		return
	}
	if d.seen == nil {
		d.seen = map[Change]bool{}
	}
	d.seen[key], d.changes = true, append(d.changes, c)
}

func readQuery(kind byte, body []byte, cut bool) (s statement, ok bool) {
	status, database, text := binlogevent.SplitQuery(body, kind == binlogevent.LoadQuery)
	if text == nil {
		return s, false
	}
	s = statement{database: string(database), text: string(text), mode: readMode(status), cut: cut}
	if kind != binlogevent.CompressedQuery {
		return s, true
	}
	if len(text) == 0 {
		return s, false
	}
	packed, err := zlib.NewReader(bytes.NewReader(text[min(1+int(text[0]&7), len(text)):]))
	if err != nil {
		return s, false
	}
	plain, err := io.ReadAll(io.LimitReader(packed, maxStatement))
	s.text, s.cut = string(plain), cut || len(plain) == maxStatement
	return s, err == nil || cut
}

// readMode finds sql_mode, which only the flags precede.
func readMode(status []byte) sqlquote.Mode {
	const ansiQuotes, noBackslashEscapes = 1 << 2, 1 << 20
	if len(status) >= 5 && status[0] == 0 {
		status = status[5:]
	}
	if len(status) < 9 || status[0] != 1 {
		return sqlquote.Mode{}
	}
	mode := le.Uint64(status[1:])
	return sqlquote.Mode{ANSIQuotes: mode&ansiQuotes != 0, NoBackslashEscapes: mode&noBackslashEscapes != 0}
}
