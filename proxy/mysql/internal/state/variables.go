package state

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

// ReadBackBefore reads the variables whose values only the server knows, as after SET @a=NOW(). That query changes
// FOUND_ROWS() and ROW_COUNT(), so it does not directly follow the assignment. It runs before the next command, x, unless x
// asks for those counts. Errors are as for Inspect.
func (in Inspector) ReadBackBefore(x *Statement) error {
	s := in.state
	if s.scopeUnknown && in.conn != nil && x.preparesStatement() {
		s.unread, s.scopeUnknown = append(s.unread, scopeVariables...), false
	}
	if len(s.unread) > 0 && (s.needsScope(x) || !x.asksAboutLast()) {
		in.saveCountsFor(x)
		return in.readBack()
	}
	return nil
}

// readBack reads all unread variables.
func (in Inspector) readBack() error {
	s := in.state
	if len(s.unread) == 0 || !in.usable() {
		return nil // Detach pins a session with unread variables
	}
	inTx := s.InTransaction()
	err := in.capture(s.unread)
	if err == nil {
		s.unread = nil
	} else if inTx {
		return fmt.Errorf("%w: %w", ErrWorkLost, err)
	}
	return err
}

// capture reads variables whose assignment cannot be replayed, such as @a := @a + 1. It returns
// only connection errors. An unknown variable is skipped. Any other unreadable variable pins the
// session.
func (in Inspector) capture(keys []string) error {
	if len(keys) > maxCaptured {
		in.state.pin(tooMuchState)
		return nil
	}
	done := make(map[string]bool, len(keys))
	for _, key := range keys {
		if done[key] {
			continue
		}
		done[key] = true
		err := in.captureOne(key)
		var e *packet.Error
		switch {
		case errors.As(err, &e):
			if e.Code != packet.CodeUnknownVariable {
				in.state.addPin(unreadValuePin(key, "could not be read"))
			}
		case errors.Is(err, packet.ErrMalformed):
			in.state.addPin(unreadValuePin(key, "is not understood"))
		case err != nil:
			return fmt.Errorf("read %s: %w", key, err)
		}
	}
	return nil
}

// captureOne reads and records one value.
func (in Inspector) captureOne(key string) error {
	switch key {
	case watchedKey:
		return in.readPending()
	case sqltext.KeyDatabase:
		none, err := in.isTrue("DATABASE() IS NULL")
		if none {
			in.state.setDatabase("")
		}
		return err
	case nextInsertID:
		used, err := in.isTrue("@@insert_id=0")
		if used {
			delete(in.state.once, key)
		}
		return err
	}
	set, collation, err := in.readVariable(key)
	if err == nil && key == "timestamp" { // 0 lets the clock run, and the variable then shows the microsecond of each query
		var again string
		if again, _, err = in.readVariable(key); again != set {
			set = "SET SESSION `timestamp`=DEFAULT"
		}
	}
	if err != nil {
		return err
	}
	in.state.keep(key, set)
	if r, kept := in.state.records[key]; kept && in.conn.MySQL8 && assignsNumber(key, set) && NameLike(collation) {
		r.collation = collation
		in.state.records[key] = r
	}
	return nil
}

// isTrue asks the server whether a condition is true.
func (in Inspector) isTrue(condition string) (bool, error) {
	values, err := []uint64(nil), backend.ErrUnsupported
	if in.conn.MariaDB { // this way leaves the client's counts alone
		values, err = in.conn.Evaluate([]string{condition}, in.questionTimeout())
	}
	if errors.Is(err, backend.ErrUnsupported) {
		values, err = in.conn.SelectValues([]string{condition}, in.questionTimeout())
	}
	return err == nil && values[0] == 1, err
}

// readVariable asks the server for a variable's value and returns the statement that sets it, and its collation.
func (in Inspector) readVariable(key string) (set, collation string, _ error) {
	b := in.conn
	name := "@@session." + sqltext.QuoteName(key)
	if key[0] == '@' {
		name = userVariable(key)
	}
	asString := name
	if key[0] == '@' && b.MySQL8 {
		asString = "CONCAT(" + name + ")" // the collation of a number itself is binary
	}
	query := "SELECT " + name + ",HEX(" + name + "),CHARSET(" + name + "),COLLATION(" + asString + ") LIMIT 1" // overrides sql_select_limit
	if err := b.ReadWithin(in.questionTimeout()); err != nil {
		return "", "", err
	}
	if err := b.Write(packet.AppendQuery(nil, b.Caps, query)); err != nil {
		return "", "", err
	}
	kind, row, err := b.ReadSingleRow()
	if err != nil {
		return "", "", err
	}
	value, err := Literal(kind.Code, row)
	if err != nil {
		return "", "", err
	}
	collation = string(row[3])
	if key[0] == '@' {
		value = typed(kind, value)
		if charset := string(row[2]); value == "NULL" && charset != "binary" && NameLike(charset) && NameLike(collation) {
			value = "CONVERT(NULL USING " + charset + ") COLLATE " + collation
		}
		return "SET " + name + "=" + value, collation, nil
	}
	return "SET SESSION " + sqltext.QuoteName(key) + "=" + value, collation, nil
}

// userVariable returns the SQL name of the user variable with the given key.
func userVariable(key string) string { return "@" + sqltext.QuoteName(key[1:]) }

// Literal returns SQL that gives the same value on any connection. The row holds text, hexadecimal
// form, character set and collation.
func Literal(kind byte, row [][]byte) (string, error) {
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
	if len(hexed) != hex.EncodedLen(hex.DecodedLen(len(hexed))) || !NameLike(charset) || !NameLike(collation) {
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

// NameLike reports whether s is safe in SQL as the name of a character set or collation.
func NameLike(s string) bool {
	for i := range len(s) {
		if !sqltext.IsWordByte(s[i]) {
			return false
		}
	}
	return s != ""
}
