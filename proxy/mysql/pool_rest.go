package mysql

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// A session keeps its pooled connection between commands, so a busy client pays nothing for the pool. The pool recalls
// the connection of an idle session. The session's own goroutine then reads what only the server knows, and gives it back.

// pooling is a session's state of pooling.
type pooling struct {
	group    *groupPools   // nil: the session has not borrowed
	recall   func()        // made once
	optioned *backend.Conn // has had COM_SET_OPTION
	knowsID  *backend.Conn // its CONNECTION_ID() was read
	refusing string        // why the latest recall failed; valid until the next answer
	careful  bool          // the user reads values that cannot follow a session
	counting bool          // the latest query had SQL_CALC_FOUND_ROWS
	wrote    bool          // since the connection was borrowed
	counts   []string      // FOUND_ROWS() and ROW_COUNT() of the connection that was given back; nil: not the latest
	turn     turn
}

const (
	// partingQuery also finds a lock that a trigger or a view has taken. Such a session ends, because it has lost the lock.
	partingQuery       = "SELECT CAST(FOUND_ROWS() AS BINARY),CAST(ROW_COUNT() AS BINARY),CAST(RELEASE_ALL_LOCKS() AS BINARY),CAST(%s AS BINARY) LIMIT 1"
	userVariablesQuery = "SELECT CAST(VARIABLE_NAME AS BINARY) FROM information_schema.USER_VARIABLES LIMIT 1000"
)

// asksCount matches the usual question for a count.
var asksCount = regexp.MustCompile("(?i)^\\s*SELECT\\s+((FOUND_ROWS|ROW_COUNT)\\(\\))(\\s+AS\\s+(?:\\w+|`\\w+`))?\\s*;?\\s*$")

// notePooled records what an answered command means for the pool.
func (s *session) notePooled(b *backend.Conn, x *exchange) {
	p := &s.pooling
	p.counts = nil
	if b.Slot == nil || b != s.backend {
		return
	}
	p.refusing, p.wrote = "", p.wrote || x.info.Class >= sqltext.ClassDML
	if x.cmd.code() == packet.ComSetOption {
		p.optioned = b
	}
	if x.info.Class != sqltext.ClassSession {
		p.counting = x.mentions.calcFoundRows
	}
	p.turn.answered = x.info.Leaves != 0
	if x.mentions.connectionID { // a KILL of that id must not reach another client
		p.knowsID = b
	}
	if len(s.state.pins) > 0 || p.knowsID == b || s.state.profiled { // profiles outlast the next owner's login
		s.keepPrivate(b)
	}
}

func (s *session) keepPrivate(b *backend.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b.Private = true
}

// mentions are the words of a text that concern the pool.
type mentions struct{ connectionID, calcFoundRows bool }

// mentionsOf also finds words in strings, which at worst keeps a connection.
func mentionsOf(text []byte) (m mentions) {
	around := func(i int, before, after string) bool {
		return i >= len(before) && i+len(after) < len(text) &&
			bytes.EqualFold(text[i-len(before):i], []byte(before)) && bytes.EqualFold(text[i+1:i+1+len(after)], []byte(after))
	}
	for i := 0; ; i++ {
		n := bytes.IndexByte(text[i:], '_')
		if n < 0 {
			return m
		}
		i += n
		m.connectionID = m.connectionID || around(i, "connection", "id(") || around(i, "connection", "id (")
		m.calcFoundRows = m.calcFoundRows || around(i, "sql_calc", "found_rows")
	}
}

// beforePooled looks at a command before it is sent. It gives the usual question for a count the value from the
// connection that was given back.
func (s *session) beforePooled(x *exchange) {
	p := &s.pooling
	if p.group == nil || x.body != nil {
		return
	}
	text, plain := []byte(nil), x.cmd.code() == packet.ComQuery
	if plain {
		text, _ = packet.QueryText(x.cmd.body(), s.caps)
	} else if x.stmt != nil {
		text = x.stmt.text
	}
	x.mentions = mentionsOf(text)
	if x.info.Reads&(sqltext.LeftCounts|sqltext.LeftSequence) == 0 && (plain || x.info.Reads&sqltext.LeftGTID == 0) {
		return
	}
	m := asksCount.FindSubmatch(text)
	if !plain || m == nil {
		p.careful = true
		p.group.careful.Store(s.user.Name, true)
		return
	}
	if p.counts == nil {
		return
	}
	value, alias := p.counts[0], string(m[3])
	if len(m[2]) == len("ROW_COUNT") {
		value = p.counts[1]
	}
	if alias == "" {
		alias = " AS " + sqltext.QuoteName(string(m[1]))
	}
	x.body = packet.AppendQuery(nil, s.caps, "SELECT "+value+alias)
	s.state.left.recorded(sqltext.LeftCounts)
}

// startsProfiles reports whether an assignment may turn on profiles or optimizer traces. They stay on their connection,
// where the client can still read them after it has turned them off.
func startsProfiles(e sqltext.Effect) bool {
	if e.Key != "profiling" && e.Key != "optimizer_trace" {
		return false
	}
	_, value, _ := strings.Cut(strings.ToUpper(e.Text), "=")
	return slices.ContainsFunc(strings.Split(strings.Trim(value, "'"), ","), func(part string) bool {
		return !strings.HasPrefix(part, "ONE_LINE=") && !slices.Contains([]string{"0", "OFF", "FALSE", "DEFAULT", "ENABLED=OFF"}, part)
	})
}

// pinReason says why an idle session keeps its connection, or "". It leaves out what is slow to find.
func (s *session) pinReason() string {
	switch {
	case s.inTransaction() && !s.state.tableLocks && !s.state.globalLock:
		return "it has an open transaction"
	case s.pooling.knowsID == s.backend:
		return "it has read CONNECTION_ID()"
	case s.state.left.present&sqltext.LeftSequence != 0:
		return "it has advanced a sequence"
	case s.state.profiled:
		return "it has turned on profiling or the optimizer trace"
	case s.pooling.refusing != "":
		return s.pooling.refusing
	}
	if reason := s.state.unmovable(); reason != "" || s.ticket == nil {
		return reason
	}
	return "a switch waits for it"
}

// rest offers the connection of a session that waits for its client. It returns the slot for endRest, or nil.
func (s *session) rest() *backend.Slot {
	var slot *backend.Slot
	reason := ""
	if s.backend != nil && s.backend.Slot != nil && s.group.Pool.Max > 0 {
		slot, reason = s.backend.Slot, s.pinReason()
	}
	if reason != s.pinned {
		s.mu.Lock()
		s.pinned = reason
		s.mu.Unlock()
	}
	if slot == nil || reason != "" {
		return nil
	}
	p := &s.pooling
	if p.recall == nil {
		p.recall = func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.idle {
				s.wake()
			}
		}
	}
	slot.Rest(s.howToRest(slot), p.recall)
	return slot
}

// endRest gives the connection back if the pool wants it and the client is still silent.
func (s *session) endRest(slot *backend.Slot, silent bool) error {
	if slot == nil {
		return nil
	}
	if silent && slot.Recalled() {
		if err := s.giveBack(); err != nil || s.backend == nil {
			return err
		}
	}
	slot.Resume()
	return nil
}

// giveBack moves the session off its pooled connection, unless it has state that cannot follow.
func (s *session) giveBack() error {
	b, p := s.backend, &s.pooling
	if p.refusing = s.unmovable(); p.refusing != "" {
		return nil
	}
	if !link.Quiet(b.Net) || b.Severed(s.group.Gate) {
		s.loseBackend()
		return nil
	}
	counts, err := s.readParting(b)
	p.counts = counts
	if _, refused := errors.AsType[*packet.Error](err); refused || errors.Is(err, packet.ErrMalformed) {
		p.refusing = "the server does not describe its state"
		return nil
	} else if err != nil {
		return s.lost(false, err)
	}
	if b.MySQL8 && b.Caps&packet.CapDeprecateEOF == 0 { // only an OK reports what a view's function has changed
		s.state.reportDue = true
		if err := s.learnStatus(b); err != nil {
			return s.lost(false, err)
		}
	}
	s.verify(s.srv.cfg.Dialer.Timeout) // ask would take a busy server for a dead one
	if err := s.ask(); err != nil {
		return err
	}
	if p.refusing = s.unmovable(); p.refusing == "" && s.backend != nil {
		s.leaveBackend()
		p.counting, p.wrote, p.turn = false, false, turn{}
	}
	return nil
}

// readParting reads the counts of the latest statement, and notes the user variables that no text has assigned.
func (s *session) readParting(b *backend.Conn) (counts []string, _ error) {
	left, timeout := &s.state.left, s.srv.cfg.Dialer.Timeout
	if left.present&(sqltext.LeftCounts|sqltext.LeftUnnamedVariable|sqltext.LeftGTID) == 0 {
		return s.pooling.counts, nil
	}
	gtid, logged := "NULL", left.present&sqltext.LeftGTID != 0
	if logged {
		gtid = "@@last_gtid"
	}
	row, err := b.QueryRow(fmt.Sprintf(partingQuery, gtid), 4, timeout)
	if err != nil {
		return nil, err
	}
	if logged {
		s.state.saveGTID(row[3])
	}
	for _, value := range row[:2] {
		count, err := number(value)
		if err != nil || count == "" {
			return nil, fmt.Errorf("%w: count %q", packet.ErrMalformed, value)
		}
		counts = append(counts, count)
	}
	if left.present&sqltext.LeftCounts == 0 { // an earlier question has overwritten them
		counts = s.pooling.counts
	} else if s.state.found.unread { // for restoreFoundRows
		n, err := strconv.ParseUint(counts[0], 10, 64)
		s.state.found = foundRows{n: n, saved: err == nil && n <= maxFoundRows}
	}
	left.lose(sqltext.LeftCounts | sqltext.LeftWarnings)
	if string(row[2]) != "0" {
		s.state.pin("a trigger or a view has taken a lock of GET_LOCK")
		return nil, errors.New("the session has lost a lock")
	}
	switch {
	case left.present&sqltext.LeftUnnamedVariable == 0:
	case b.MariaDB:
		names, err := b.Query(userVariablesQuery, 1, timeout)
		if err != nil {
			return counts, err
		}
		for _, name := range names {
			key := "@" + sqltext.LowerASCII(name[0])
			if _, known := s.state.records[key]; !known && !slices.Contains(s.unread, key) {
				s.unread = append(s.unread, key)
			}
		}
		left.present &^= sqltext.LeftUnnamedVariable
	case !s.pooling.wrote: // no trigger has run
		left.present &^= sqltext.LeftUnnamedVariable
	}
	return counts, nil
}

// yieldWhileHeld gives back the connection of a session that is about to wait for the gate, if the pool is crowded. A
// transaction that the drain waits for may wait for a read on a second connection, and that read needs room.
func (s *session) yieldWhileHeld() error {
	if b := s.backend; b == nil || b.Slot == nil || s.pinReason() != "" || !b.Slot.Crowded() {
		return nil
	}
	return s.giveBack()
}
