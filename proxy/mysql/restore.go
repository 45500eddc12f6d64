package mysql

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

const maxCaptured = 64 // variables read back after one statement

// restore gives a new connection the session's state.
func (s *session) restore(b *backend.Conn) error {
	if err := b.ReadWithin(s.srv.cfg.Dialer.Timeout); err != nil {
		return err
	}
	if err := s.align(b); err != nil { // first, because the replayed texts were quoted for these flags
		return err
	}
	texts := s.state.replay()
	if s.connected && (s.status^b.Status)&packet.StatusAutocommit != 0 {
		texts = append(texts, setAutocommit(s.autocommit()))
	}
	var err error
	if len(s.stmts) > 0 || s.state.countPrepared() > 0 {
		if b.LoginSettings, err = readSettings(b); err != nil {
			return fmt.Errorf("restore session: %w", err)
		}
	}
	text, err := runReplay(b, texts)
	if e, refused := errors.AsType[*packet.Error](err); refused {
		return errUnmovable(s.group.Name, fmt.Sprintf("%q failed: %v", sqltext.Abbreviate(text), e))
	}
	if err != nil {
		return fmt.Errorf("restore session: %w", err)
	}
	return nil
}

// capture reads variables whose assignment cannot be replayed, such as @a := @a + 1. It returns
// only connection errors. An unknown variable is skipped. Any other unreadable variable pins the
// session.
func (s *session) capture(b *backend.Conn, keys []string) error {
	if len(keys) > maxCaptured {
		s.state.pin(tooMuchState)
		return nil
	}
	done := make(map[string]bool, len(keys))
	for _, key := range keys {
		if done[key] {
			continue
		}
		done[key] = true
		err := s.captureOne(b, key)
		var e *packet.Error
		switch {
		case errors.As(err, &e):
			if e.Code != packet.CodeUnknownVariable {
				s.state.pin("the value of " + key + " could not be read")
			}
		case errors.Is(err, packet.ErrMalformed):
			s.state.pin("the value of " + key + " is not understood")
		case err != nil:
			return fmt.Errorf("read %s: %w", key, err)
		}
	}
	return nil
}

// captureOne reads and records one value.
func (s *session) captureOne(b *backend.Conn, key string) error {
	switch key {
	case watchedKey:
		return s.readPending(b)
	case sqltext.KeyDatabase:
		none, err := s.holds(b, "DATABASE() IS NULL")
		if none {
			s.state.setDatabase("")
		}
		return err
	case nextInsertID:
		used, err := s.holds(b, "@@insert_id=0")
		if used {
			delete(s.state.once, key)
		}
		return err
	}
	set, err := s.readVariable(b, key)
	if err == nil && key == "timestamp" { // 0 lets the clock run, and the variable then shows the microsecond of each query
		var again string
		if again, err = s.readVariable(b, key); again != set {
			set = "SET SESSION `timestamp`=DEFAULT"
		}
	}
	if err == nil {
		s.state.keep(key, set)
	}
	return err
}

// holds asks the server whether a condition is true.
func (s *session) holds(b *backend.Conn, condition string) (bool, error) {
	values, err := []uint64(nil), backend.ErrUnsupported
	if b.MariaDB { // this way leaves the client's counts alone
		values, err = b.Evaluate([]string{condition}, s.questionTimeout(b))
	}
	if errors.Is(err, backend.ErrUnsupported) {
		values, err = b.SelectValues([]string{condition}, s.questionTimeout(b))
	}
	return err == nil && values[0] == 1, err
}

// readVariable asks the server for a variable's value and returns the statement that sets it.
func (s *session) readVariable(b *backend.Conn, key string) (string, error) {
	name := "@@session." + sqltext.QuoteName(key)
	if key[0] == '@' {
		name = userVariable(key)
	}
	query := "SELECT " + name + ",HEX(" + name + "),CHARSET(" + name + "),COLLATION(" + name + ") LIMIT 1" // overrides sql_select_limit
	if err := b.ReadWithin(s.questionTimeout(b)); err != nil {
		return "", err
	}
	if err := b.Write(packet.AppendQuery(nil, b.Caps, query)); err != nil {
		return "", err
	}
	kind, row, err := b.ReadSingleRow()
	if err != nil {
		return "", err
	}
	value, err := literal(kind.Code, row)
	if err != nil {
		return "", err
	}
	if key[0] == '@' {
		return "SET " + name + "=" + typed(kind, value), nil
	}
	return "SET SESSION " + sqltext.QuoteName(key) + "=" + value, nil
}

// literal returns SQL that gives the same value on any connection. The row holds text, hexadecimal
// form, character set and collation.
func literal(kind byte, row [][]byte) (string, error) {
	text, hexed, charset, collation := row[0], row[1], string(row[2]), string(row[3])
	if text == nil {
		return "NULL", nil
	}
	switch kind {
	case packet.TypeDecimal, packet.TypeNewDecimal, packet.TypeTiny, packet.TypeShort, packet.TypeLong, packet.TypeLongLong, packet.TypeInt24:
		return number(text)
	case packet.TypeFloat, packet.TypeDouble:
		s, err := number(text)
		if err == nil && !strings.ContainsAny(s, "eE") {
			s += "e0" // otherwise the server reads a decimal
		}
		return s, err
	}
	if len(hexed) != hex.EncodedLen(hex.DecodedLen(len(hexed))) || !nameLike(charset) || !nameLike(collation) {
		return "", fmt.Errorf("%w: string in character set %q", packet.ErrMalformed, charset)
	}
	if charset == "binary" {
		return "X'" + string(hexed) + "'", nil
	}
	return "_" + charset + " X'" + string(hexed) + "' COLLATE " + collation, nil
}

// typed casts a literal that alone would give a user variable another type, and thus other arithmetic.
func typed(kind backend.Type, value string) string {
	switch kind.Code {
	case packet.TypeDecimal, packet.TypeNewDecimal:
		if !strings.Contains(value, ".") {
			return "CAST(" + value + " AS DECIMAL(65))"
		}
	case packet.TypeTiny, packet.TypeShort, packet.TypeLong, packet.TypeLongLong, packet.TypeInt24:
		if kind.Unsigned {
			return "CAST(" + value + " AS UNSIGNED)"
		}
		if value == "NULL" {
			return "CAST(NULL AS SIGNED)"
		}
	case packet.TypeFloat, packet.TypeDouble:
		if value == "NULL" {
			return "CAST(NULL AS DOUBLE)"
		}
	}
	return value
}

// number returns text if it is a number.
func number(text []byte) (string, error) {
	for _, c := range text {
		if !sqltext.IsDigit(c) && !strings.ContainsRune("+-.eE", rune(c)) {
			return "", fmt.Errorf("%w: number %q", packet.ErrMalformed, sqltext.Abbreviate(string(text)))
		}
	}
	return string(text), nil
}

// nameLike reports whether s is safe in SQL as the name of a character set or collation.
func nameLike(s string) bool {
	for i := range len(s) {
		if !sqltext.IsWordByte(s[i]) {
			return false
		}
	}
	return s != ""
}
