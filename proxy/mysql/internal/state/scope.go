package state

import (
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// scopeKeys are the parts of the session state that the server's parser reads, or that SET NAMES overwrites.
var scopeKeys = []string{"names", "charset", "character_set_client", "character_set_connection", "character_set_results", "collation_connection", "sql_mode"}

// scopeVariables are the variables that hold a scope's settings on the server.
var scopeVariables = []string{"character_set_client", "character_set_results", "collation_connection", "sql_mode"}

func isScopeKey(key string) bool { return slices.Contains(scopeKeys, key) }

// Scope returns the database and the settings under which the server parses the next text.
func (s *State) Scope() prepared.Scope {
	var records []record
	for _, key := range scopeKeys {
		if r, ok := s.records[key]; ok {
			records = append(records, r)
		}
	}
	slices.SortFunc(records, record.compare)
	sc := prepared.Scope{Database: s.db}
	for _, r := range records {
		sc.Settings = append(sc.Settings, r.text)
	}
	return sc
}

// needsScope reports whether a command may prepare a statement while a setting of its scope is still unread.
func (s *State) needsScope(x *Statement) bool {
	return (x.Prepares != nil || x.Info.Effects != nil) && slices.ContainsFunc(s.unread, isScopeKey)
}

// PrepareInScope prepares a statement again, in the scope of its first preparation. Then it puts the session's own scope back.
func (rs Restorer) PrepareInScope(sc prepared.Scope, prepare func() error) error {
	s, b := rs.state, rs.conn
	b.PassTo(nil)
	there, back := sc.Visit(s.db)
	if current := s.Scope().Settings; s.scopeUnknown || !slices.Equal(sc.Settings, current) {
		if b.LoginSettings == "" {
			return packet.Errorf(packet.CodeUnknownError, packet.StateGeneral,
				"The statement was prepared with another sql_mode or character set, which cannot be restored: prepare the statement again")
		}
		if s.unseen != "" || len(s.unread) > 0 { // only the server knows the current settings
			now, err := readSettings(b)
			if err != nil {
				return err
			}
			current = []string{now}
		}
		login := []string{b.LoginSettings}
		there, back = slices.Concat(login, sc.Settings, there), slices.Concat(login, current, back)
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
	if !NameLike(string(slices.Concat(row...))) {
		return "", fmt.Errorf("%w: sql_mode and character sets %q", packet.ErrMalformed, row)
	}
	return fmt.Sprintf("SET sql_mode=_ascii X'%s',character_set_client=%s,collation_connection=%s,character_set_results=%s", row[0], row[1], row[2], row[3]), nil
}
