package mysql

import (
	"errors"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// leavingTimeout bounds a question to a server that may be dead.
const leavingTimeout = 500 * time.Millisecond

// verify compares the recorded state with the server's, where no tracker reports a difference. An
// OK packet's id need not be LAST_INSERT_ID(), and a trigger can assign a user variable by := or INTO.
// On MariaDB the client cannot notice the question, so it may be asked at any time outside a transaction.
func (s *session) verify(timeout time.Duration) {
	b := s.backend
	if !s.unverified || s.inTransaction() {
		return
	}
	s.unverified = false
	if b == nil || s.unmovable() != "" || b.Severed(s.group.Gate) || !link.Quiet(b.Net) {
		return
	}
	questions := []string{"@@last_insert_id&65535", "@@last_insert_id>>16&65535", "@@last_insert_id>>32&65535", "@@last_insert_id>>48"}
	var keys []string
	for key, r := range s.state.records {
		if key[0] == '@' && len(keys) < maxCaptured {
			name := userVariable(key)
			keys = append(keys, key)
			questions = append(questions, "CAST("+name+" AS BINARY)<=>CAST("+strings.TrimPrefix(r.text, "SET "+name+"=")+" AS BINARY)")
		}
	}
	evaluate := b.Evaluate
	if !s.verifiesUnnoticed() {
		evaluate = b.SelectValues
		s.state.left.lose(sqltext.LeftCounts | sqltext.LeftWarnings)
	}
	answers, err := evaluate(questions, timeout)
	if err != nil {
		s.log.Debug("cannot verify the session's state", "address", b.Primary.Address, "error", err)
		if _, refused := errors.AsType[*packet.Error](err); !refused && !errors.Is(err, backend.ErrUnsupported) {
			s.loseBackend()
		}
		return
	}
	if s.state.left.present&(sqltext.LeftInsertID|sqltext.LeftReportedID) != 0 {
		s.state.setInsertID(answers[0] | answers[1]<<16 | answers[2]<<32 | answers[3]<<48)
	}
	for i, key := range keys {
		if answers[4+i] == 0 {
			s.unread = append(s.unread, key)
		}
	}
}

// verifiesUnnoticed reports whether verify leaves the client's counts and warnings alone. MySQL computes no variable when it prepares.
func (s *session) verifiesUnnoticed() bool { return s.backend == nil || !s.backend.MySQL8 }

// userVariable returns the SQL name of the user variable with the given key.
func userVariable(key string) string { return "@" + sqltext.QuoteName(key[1:]) }
