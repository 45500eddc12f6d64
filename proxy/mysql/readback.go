package mysql

import (
	"bytes"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// looksBack are words of statements that ask about the statement before them.
var looksBack = [][]byte{[]byte("FOUND_ROWS"), []byte("ROW_COUNT"), []byte("WARNING"), []byte("ERROR"), []byte("DIAGNOSTICS")}

// asksAboutLast reports whether a statement may ask about the previous statement.
func (x *exchange) asksAboutLast() bool {
	var text []byte
	switch {
	case x.stmt != nil:
		text = x.stmt.text
	case x.cmd.code() == packet.ComQuery || x.cmd.code() == packet.ComStmtPrepare:
		text = x.cmd.body()
	}
	text = bytes.ToUpper(text)
	for _, word := range looksBack {
		if bytes.Contains(text, word) {
			return true
		}
	}
	return false
}

// readBack reads the variables whose values only the server knows. It runs before the next command
// or a move. Directly after the assignment, the query would change the client's FOUND_ROWS() and
// ROW_COUNT().
func (s *session) readBack() error {
	b, keys := s.backend, s.unread
	if len(keys) == 0 || b == nil || !link.Quiet(b.Net) {
		return nil // loseBackend pins a session with unread variables
	}
	inTx := s.inTransaction()
	if err := s.capture(b, keys); err != nil {
		return s.lost(inTx, err)
	}
	s.unread = nil
	return nil
}
