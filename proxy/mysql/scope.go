package mysql

import (
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// scope decides what the text of a statement means. A prepared statement keeps the scope of its preparation: after a USE, the
// statement still names the tables of the former database.
type scope struct {
	db       string
	settings []string // the session's SETs of scopeKeys, in order
}

// scopeKeys are the parts of the session state that the server's parser reads, or that SET NAMES overwrites.
var scopeKeys = []string{"names", "charset", "character_set_client", "character_set_connection", "character_set_results", "collation_connection", "sql_mode"}

// scopeVariables are the variables that hold a scope's settings on the server.
var scopeVariables = []string{"character_set_client", "character_set_results", "collation_connection", "sql_mode"}

func isScopeKey(key string) bool { return slices.Contains(scopeKeys, key) }

// preparesStatement reports whether the command is COM_STMT_PREPARE or contains PREPARE.
func (x *exchange) preparesStatement() bool {
	return x.prepares != nil || slices.ContainsFunc(slices.Concat(x.info.Effects...), func(e sqltext.Effect) bool { return e.Kind == sqltext.EffPrepare })
}

func (s *sessionState) scope() scope {
	var records []record
	for _, key := range scopeKeys {
		if r, ok := s.records[key]; ok {
			records = append(records, r)
		}
	}
	slices.SortFunc(records, record.compare)
	sc := scope{db: s.db}
	for _, r := range records {
		sc.settings = append(sc.settings, r.text)
	}
	return sc
}

// needsScope reports whether a command may prepare a statement while a setting of its scope is still unread.
func (s *session) needsScope(x *exchange) bool {
	return (x.prepares != nil || x.info.Effects != nil) && slices.ContainsFunc(s.unread, isScopeKey)
}

// visit returns the statements that go from the current database to the scope's database, and those that go back.
// A statement that was prepared without a database needs neither.
func (sc scope) visit(current string) (there, back []string) {
	if sc.db == "" || sc.db == current {
		return nil, nil
	}
	// A session whose database was dropped has no way back. The server refuses the empty name, which ends the session.
	return []string{"USE " + sqltext.QuoteName(sc.db)}, []string{"USE " + sqltext.QuoteName(current)}
}

// prepareInScope prepares a statement again, in the scope of its first preparation. Then it puts the session's own scope back.
func (s *session) prepareInScope(b *backend.Conn, sc scope, prepare func() error) error {
	b.PassTo(nil)
	there, back := sc.visit(s.state.db)
	if current := s.state.scope().settings; s.state.scopeUnknown || !slices.Equal(sc.settings, current) {
		if b.LoginSettings == "" {
			return packet.Errorf(packet.CodeUnknownError, packet.StateGeneral,
				"The statement was prepared with another sql_mode or character set, which cannot be restored: prepare the statement again")
		}
		if s.state.unseen != "" || len(s.unread) > 0 { // only the server knows the current settings
			now, err := readSettings(b)
			if err != nil {
				return err
			}
			current = []string{now}
		}
		login := []string{b.LoginSettings}
		there, back = slices.Concat(login, sc.settings, there), slices.Concat(login, current, back)
	}
	_, err := b.RunAll(there)
	if err == nil {
		err = prepare()
	}
	if _, refused := errors.AsType[*packet.Error](err); err != nil && !refused {
		return err
	}
	if text, err := b.RunAll(back); err != nil {
		return fmt.Errorf("%s: %v", text, err) // not wrapped: the connection must be closed, even if the server only refused
	}
	return err
}

// readSettings returns the statement that restores a connection's current sql_mode and character sets.
func readSettings(b *backend.Conn) (string, error) {
	const query = "SELECT HEX(@@sql_mode),@@character_set_client,@@collation_connection,IFNULL(@@character_set_results,'NULL') LIMIT 1"
	if err := b.Write(packet.AppendQuery(nil, b.Caps, query)); err != nil {
		return "", err
	}
	_, row, err := b.ReadSingleRow()
	if err != nil {
		return "", err
	}
	if !nameLike(string(slices.Concat(row...))) {
		return "", fmt.Errorf("%w: sql_mode and character sets %q", packet.ErrMalformed, row)
	}
	return fmt.Sprintf("SET sql_mode=_ascii X'%s',character_set_client=%s,collation_connection=%s,character_set_results=%s", row[0], row[1], row[2], row[3]), nil
}
