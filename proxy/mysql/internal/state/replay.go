package state

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Restorer gives a server connection what a State has recorded. Restore sets up the session. The other methods supply what is
// too expensive to restore before a command needs it, such as FOUND_ROWS().
type Restorer struct {
	state *State
	conn  *backend.Conn
}

// Restorer returns the restorer for b.
func (s *State) Restorer(b *backend.Conn) Restorer { return Restorer{s, b} }

// FirstQuestions returns a backend.Login.SetUp that asks what Restore needs to know. With track it also starts the trackers.
func FirstQuestions(s *State, track bool) func(*backend.Batch) {
	if s.wasReset { // Restore repeats the reset, which would outdate the answers
		return nil
	}
	return func(batch *backend.Batch) {
		if !batch.Conn.Tracks() {
			return
		}
		if track && !s.SetsTrackers() {
			batch.Track()
		}
		if s.Defaults != nil {
			s.Defaults.Ask(batch)
		}
	}
}

// Restore gives a new connection the session's state, unless ctx ends first. noAutocommit says that the server's default is
// autocommit=0. If the server refuses a part of the state, the error is that of ErrUnmovable.
func (rs Restorer) Restore(ctx context.Context, noAutocommit bool) error {
	stop := context.AfterFunc(ctx, func() { _ = rs.conn.Net.SetDeadline(time.Unix(1, 0)) })
	err := rs.replayOn(noAutocommit)
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	return err
}

// replayOn sets the flags, and then runs the recorded statements.
func (rs Restorer) replayOn(noAutocommit bool) error {
	s, b := rs.state, rs.conn
	if err := b.ReadWithin(s.cfg.SetupTimeout); err != nil {
		return err
	}
	if err := rs.restoreFlags(noAutocommit); err != nil { // first, because the replayed texts were quoted for these flags
		return err
	}
	texts := s.replay()
	if !b.MariaDB {
		texts = rs.reselectAfterRole(texts)
	}
	if s.connected && (s.status^b.Status)&packet.StatusAutocommit != 0 {
		texts = append(texts, setAutocommit(s.Autocommit()))
	}
	var err error
	if s.Prepared.Len() > 0 || s.countPrepared() > 0 {
		if b.LoginSettings, err = readSettings(b); err != nil {
			return fmt.Errorf("restore session: %w", err)
		}
	}
	text, err := runReplay(b, texts)
	// The client's SHOW WARNINGS must not list those of the replay. Clearing them could use up a pending SET TRANSACTION.
	if err == nil && b.Warned && len(s.once) == 0 {
		text, err = b.RunAll([]string{clearSignal})
	}
	if e, refused := errors.AsType[*packet.Error](err); refused {
		return ErrUnmovable(s.group, fmt.Sprintf("%q failed: %v", sqltext.Abbreviate(text), e))
	}
	if err != nil {
		return fmt.Errorf("restore session: %w", err)
	}
	return nil
}

// replay returns the statements that give a new connection the session's state, in order.
func (s *State) replay() []string {
	keys := slices.SortedFunc(maps.Keys(s.records), func(a, b string) int { return s.records[a].compare(s.records[b]) })
	texts := make([]string, 0, len(keys)+2)
	var inForce []string // the settings of a scope that have run
	for _, key := range keys {
		r := s.records[key]
		if isScopeKey(key) {
			inForce = append(slices.Clip(inForce), r.text)
		} else if r.scope.Settings != nil && !slices.Equal(r.scope.Settings, inForce) {
			// Later records override the settings of a scope, as they did in the session.
			texts, inForce = append(texts, r.scope.Settings...), r.scope.Settings
		}
		there, back := r.scope.Visit(s.db)
		if r.scope.Database != "" && r.seq < s.records[useKey].seq { // no database is selected yet, and that USE leads back
			there, back = []string{"USE " + sqltext.QuoteName(r.scope.Database)}, nil
		}
		texts = append(texts, slices.Concat(there, r.statements(key), back)...)
	}
	if s.lastInsertID != 0 {
		texts = append(texts, "SET last_insert_id="+strconv.FormatUint(s.lastInsertID, 10))
	}
	for _, key := range slices.Sorted(maps.Keys(s.once)) {
		texts = append(texts, s.once[key])
	}
	return texts
}

// SetsTrackers reports whether a replay sets one of the server's trackers.
func (s *State) SetsTrackers() bool {
	for key := range s.records {
		if strings.HasPrefix(key, "session_track_") {
			return true
		}
	}
	return false
}
