package state

import (
	"errors"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Unverified reports whether Verify has something to compare.
func (s *State) Unverified() bool { return s.unverified }

// VerifiesUnnoticed reports whether Verify leaves the client's counts and warnings alone. On MariaDB it only prepares a
// statement. MySQL computes no variable when it prepares, so there it runs a query. b may be nil.
func VerifiesUnnoticed(b *backend.Conn) bool { return b == nil || !b.MySQL8 }

// WarningsAtRisk reports whether the latest statement has left warnings that Verify would clear.
func (s *State) WarningsAtRisk() bool { return s.warned }

// Verify compares the records with the server's values where no tracker reports a difference. An OK packet's id need not be
// LAST_INSERT_ID(), and a trigger can assign a user variable by := or INTO. Verify does nothing inside a transaction.
// Its only error is ErrDiscard.
func (in Inspector) Verify(timeout time.Duration) error {
	s, b := in.state, in.conn
	if !s.unverified || s.InTransaction() {
		return nil
	}
	s.unverified = false
	if b == nil || s.Unmovable() != "" || b.Severed(in.gate) || !link.Quiet(b.Net) {
		return nil
	}
	questions := []string{"@@last_insert_id&65535", "@@last_insert_id>>16&65535", "@@last_insert_id>>32&65535", "@@last_insert_id>>48"}
	var keys []string
	for key, r := range s.records {
		if key[0] == '@' && len(keys) < maxCaptured {
			keys = append(keys, key)
			questions = append(questions, unchanged(key, r))
		}
	}
	evaluate := b.Evaluate
	if !VerifiesUnnoticed(b) {
		evaluate = b.SelectValues
		s.left.lose(sqltext.LeftCounts | sqltext.LeftWarnings)
	}
	answers, err := evaluate(questions, timeout)
	if err != nil {
		s.cfg.Log.Debug("cannot verify the session's state", "address", b.Primary.Address, "error", err)
		if _, refused := errors.AsType[*packet.Error](err); !refused && !errors.Is(err, backend.ErrUnsupported) {
			return ErrDiscard
		}
		return nil
	}
	if s.left.onServer&(sqltext.LeftInsertID|sqltext.LeftReportedID) != 0 {
		s.setInsertID(answers[0] | answers[1]<<16 | answers[2]<<32 | answers[3]<<48)
	}
	s.unchecked = s.unchecked && len(keys) == maxCaptured
	for i, key := range keys {
		if answers[4+i] == 0 || s.records[key].doubted && len(s.unread) < maxCaptured {
			s.unread = append(s.unread, key)
		}
	}
	return nil
}

// unchanged returns the condition that a user variable has its recorded value.
func unchanged(key string, r record) string {
	name := userVariable(key)
	return "CAST(" + name + " AS BINARY)<=>CAST(" + strings.TrimPrefix(r.text, "SET "+name+"=") + " AS BINARY)"
}
