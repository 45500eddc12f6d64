package mysql

import (
	"bytes"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// The greeting precedes the user's name and the server's init_connect, so its flags can be wrong for
// a session. Most connectors take the right flags from the OK of the login. Some never read that
// OK's flags, and the proxy makes the greeting true for them where they act on it.

// belief is how a connector uses the flags of the greeting. The zero value ignores them.
type belief struct {
	autocommit bool // it sends SET autocommit only if the greeting differs from the application's wish
	quoting    bool // it quotes strings by the greeting, until the OK of a command corrects that
	readsEOF   bool // the end of a result set corrects that too
}

// believers are these connectors, by the connection attribute _client_name.
var believers = map[string]belief{
	"pymysql":  {autocommit: true, quoting: true},
	"aiomysql": {autocommit: true, quoting: true},
	"mysqlnd":  {quoting: true, readsEOF: true}, // PHP's PDO and mysqli
}

// clientName returns the attribute _client_name, or "".
func clientName(attrs []byte) string {
	for len(attrs) > 0 {
		key, rest, err := backend.CutString(attrs)
		if err != nil {
			return ""
		}
		value, rest, err := backend.CutString(rest)
		if err != nil {
			return ""
		}
		if string(key) == "_client_name" {
			return string(value)
		}
		attrs = rest
	}
	return ""
}

// believe records that the client was greeted with these flags. It runs before the session's first
// server connection opens.
func (s *session) believe(greeted uint16) {
	s.greeted, s.belief = greeted, believers[clientName(s.attrs)]
	if s.belief.autocommit {
		s.fix(packet.StatusAutocommit, greeted)
	}
}

// keepQuoting makes the server read a statement by the rule that the client has quoted it with. The
// rules agree on a text without a backslash. Most sessions begin with such a text, learn the right
// flags from its answer, and keep their server's sql_mode.
func (s *session) keepQuoting(cmd *command) error {
	const escapes = packet.StatusNoBackslashEscapes
	if cmd.complete && bytes.IndexByte(cmd.body(), '\\') < 0 {
		return nil
	}
	s.belief = belief{}
	was := s.status
	if s.connected && (was^s.greeted)&escapes == 0 {
		return nil
	}
	s.fix(escapes, s.greeted)
	s.dropNext()
	b, inTx := s.backend, s.inTransaction()
	if b == nil {
		return nil
	}
	b.Status = was
	err := b.ReadWithin(s.srv.cfg.Dialer.Timeout)
	if err == nil {
		err = s.adopt(b, escapes, s.greeted)
	}
	if err != nil {
		return s.lost(inTx, err) // the next connection gets the flag
	}
	return nil
}
