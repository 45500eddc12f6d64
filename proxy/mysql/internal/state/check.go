package state

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Verify waits until a session is idle. That is too late for a replay or a proven commit, which go on from the records alone.

// maxCheck bounds the text of a Check's comparisons, in bytes, because each commit of the session sends it.
const maxCheck = 16 << 10

// Check is one query that reads LAST_INSERT_ID(), and compares the user variables with their records. It also reads
// FOUND_ROWS(), which it replaces.
type Check struct {
	Query string

	keys   []string
	all    bool     // keys lacks no variable that needs a comparison
	values []string // FOUND_ROWS(), LAST_INSERT_ID(), and 1 for each unchanged variable; nil without an answer
}

// NewCheck returns the check that follows a write, or nil if there is nothing to ask. id asks for LAST_INSERT_ID() in any case.
func NewCheck(s *State, id bool) *Check {
	if !id && !s.hasVariables {
		return nil
	}
	c := &Check{all: true}
	var same []byte
	for key, r := range s.records {
		if key[0] != '@' || slices.Contains(s.unread, key) {
			continue
		}
		if len(c.keys)+len(s.unread) >= maxCaptured || len(same)+len(r.text) > maxCheck {
			c.keys, c.all, same = nil, false, nil
			break
		}
		question := unchanged(key, r)
		if strings.ContainsAny(r.text, `\"`) { // sql_mode may have changed, so readBack takes the value in hexadecimal
			question = "0"
		}
		c.keys, same = append(c.keys, key), append(append(same, ','), question...)
	}
	if !id && !c.all {
		return nil
	}
	c.Query = "SELECT CAST(CONCAT_WS(_latin1' ',FOUND_ROWS(),LAST_INSERT_ID()" + string(same) + ") AS BINARY) v LIMIT 1"
	return c
}

// Read reads the answer to Query. It returns only errors of the connection, because after a refusal the values just stay in doubt.
func (c *Check) Read(b *backend.Conn) error {
	recounted := b.Recounted
	_, rows, err := b.ReadRows(1)
	b.Recounted = recounted // until RecordCheck
	row, err := backend.OnlyRow(rows, err)
	if isRefusal(err) {
		return nil
	} else if err != nil {
		return err
	}
	c.values = strings.Fields(string(row[0]))
	return nil
}

// RecordCheck records a check that was sent. c may be nil.
func (rec Recorder) RecordCheck(c *Check) {
	if c == nil {
		return
	}
	s := rec.state
	hadFoundRows := s.found.on(rec.conn)
	rec.conn.Recounted = true
	if len(c.values) != 2+len(c.keys) {
		return
	}
	if hadFoundRows && s.found.defined {
		s.found.save([]byte(c.values[0]))
	}
	if id, err := strconv.ParseUint(c.values[1], 10, 64); err == nil && s.Has(sqltext.LeftInsertID|sqltext.LeftReportedID) {
		s.setInsertID(id)
	}
	for i, key := range c.keys {
		if c.values[2+i] != "1" && !slices.Contains(s.unread, key) {
			s.unread = append(s.unread, key)
		}
	}
	s.unchecked = s.unchecked && !c.all
}

// CheckBefore precedes ReadBackBefore for a user with Replay. If a replay could start from x, it checks the variables after
// writes that no marked commit has followed. Errors are as for Inspect.
func (in Inspector) CheckBefore(x *Statement) error {
	s, b, info := in.state, in.conn, x.Info
	if !s.unchecked {
		return nil
	}
	beginsImplicitly := !s.InTransaction() && (!s.Autocommit() || info.Class == sqltext.ClassDML || info.Count > 1 && info.CountedOn)
	starts := info.Class == sqltext.ClassBegin || beginsImplicitly
	notices := info.Leaves == 0 || info.Reads&(sqltext.LeftCounts|sqltext.LeftWarnings) != 0 || info.Opaque
	if !starts || notices || s.PinReason() != "" || !in.usable() {
		return nil
	}
	c := NewCheck(s, false)
	if c == nil {
		return nil
	}
	err := b.ReadWithin(in.questionTimeout())
	if err == nil {
		err = b.Write(packet.AppendQuery(nil, b.Caps, c.Query))
	}
	if err == nil {
		err = c.Read(b)
	}
	s.Recorder(b).RecordCheck(c)
	if err != nil && s.InTransaction() {
		return fmt.Errorf("%w: %w", ErrWorkLost, err)
	}
	return err
}

// PinUnchecked keeps a session from going on with user variables that may be outdated.
func PinUnchecked(s *State) {
	if s.unchecked {
		s.pin("a trigger may have changed its user variables")
	}
}
