package login

import (
	"bytes"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// The greeting precedes the user's name and the server's init_connect, so its flags can be wrong for
// a session. Most connectors take the right flags from the OK of the login. Some never read that
// OK's flags, and the proxy makes the greeting true for them where they act on it.

// greetingUse says which status flags a connector takes from the greeting. The zero value takes none.
type greetingUse struct {
	autocommit bool // it sends SET autocommit only if the greeting differs from the application's wish
	quoting    bool // it quotes strings by the greeting, until the OK of a command corrects that
	readsEOF   bool // the end of a result set corrects that too
}

// greetingUses lists these connectors by their connection attribute _client_name.
var greetingUses = map[string]greetingUse{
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

// RecognizeConnector looks the client's connector up, once its attributes are known. It reports whether the session's
// autocommit must be made to match the greeting. PyMySQL, for example, omits SET autocommit=0 if the greeting says "off".
func (h *Handshake) RecognizeConnector() (autocommitByGreeting bool) {
	h.uses = greetingUses[clientName(h.client.Attrs)]
	return h.uses.autocommit
}

// Greeted returns the status flags of the greeting.
func (h *Handshake) Greeted() uint16 { return h.greeted }

// QuotedByGreeting reports whether a command's meaning depends on the greeting's NO_BACKSLASH_ESCAPES. A text without a
// backslash means the same either way. Most sessions begin with such a text, and learn the right flags from its answer.
func (h *Handshake) QuotedByGreeting(cmd *frontend.Command) bool {
	return h.uses.quoting && (cmd.Code() == packet.ComQuery || cmd.Code() == packet.ComStmtPrepare) &&
		(!cmd.Complete || bytes.IndexByte(cmd.Body(), '\\') >= 0)
}

// ResultSent records that the client got the session's real flags in an OK packet, or else at the end of a result set.
func (h *Handshake) ResultSent(isOK bool) {
	if isOK || h.uses.readsEOF {
		h.ForgetGreeting()
	}
}

// ForgetGreeting records that the greeting's flags no longer matter to the client.
func (h *Handshake) ForgetGreeting() { h.uses = greetingUse{} }
