package dump

import (
	"context"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/transport/sqlquote"
	"github.com/zerokeeper/zero/transport/sqlscan"
)

// exact mends the text of SHOW CREATE TABLE. That text has six digits of a FLOAT's default,
// and "?" for each character outside utf8mb3 in a default or in a member of an ENUM or SET.
func (d *dumper) exact(ctx context.Context, t table, text string) (string, error) {
	text, err := d.quoteForeignKeys(ctx, t, text)
	if err != nil {
		return "", err
	}
	e := newEditor(text, sqlquote.Mode{})
	e.seek("(")
	for e.Peek().Kind == sqlscan.Quoted { // the columns come before the keys
		if err := d.exactColumn(ctx, t, e); err != nil {
			return "", err
		}
	}
	return e.String(), nil
}

// exactColumn consumes one column of a SHOW CREATE TABLE, with its comma. That text rounds a FLOAT default, and prints ?
// for some characters of a default or an ENUM member. So the exact values are read from the server and put in their place.
func (d *dumper) exactColumn(ctx context.Context, t table, e *editor) error {
	name, kind := e.Next().Text, e.Next()
	if kind.Is("enum", "set") && e.Take("(") {
		for n := 0; n == 0 || e.Next().Is(","); n++ {
			if member := e.Next(); strings.Contains(member.Text, "?") {
				value, err := d.member(ctx, t, name, kind.Is("set"), n)
				if err != nil {
					return err
				}
				e.replace(member.From, member.To(), value)
			}
		}
	}
	for depth := 0; ; {
		var read string
		switch token, next := e.Next(), e.Peek(); {
		case token.Kind == sqlscan.End, depth == 0 && token.Is(",", ")"):
			return nil
		case token.Is("("):
			depth++
		case token.Is(")"):
			depth--
		case depth > 0 || !token.Is("DEFAULT"):
		case kind.Is("double") && next.Is("-"), // may be -0
			kind.Is("float") && (next.Kind == sqlscan.Number || next.Is("-") || next.Kind == sqlscan.String): // MySQL quotes it
			read = "CAST(DEFAULT(" + name + ") AS DOUBLE)"
		case kind.Is("char", "varchar", "enum", "set") && next.Kind == sqlscan.String && strings.Contains(next.Text, "?"):
			read = "CONCAT('X''', HEX(DEFAULT(" + name + ")), '''')"
		}
		if read == "" {
			continue
		}
		value, err := d.ofDefault(ctx, t, name, read)
		if err != nil {
			return err
		}
		first := e.Next()
		end := first.To()
		for next := e.Peek(); next.From == end && next.Kind != sqlscan.End && !next.Is(",", ")"); next = e.Peek() { // the rest of a number
			end = e.Next().To()
		}
		if value == "" {
			d.warn("the default of %s in %s is %s, which may be inexact: the server does not tell its exact value", name, t.Name, e.text[first.From:end])
		} else {
			e.replace(first.From, end, number(value))
		}
	}
}

// ofDefault returns an expression that reads a column's default. DEFAULT needs a row, and the table may have none.
func (d *dumper) ofDefault(ctx context.Context, t table, column, read string) (string, error) {
	if d.out.mysql { // the count has a row, which serves only a column that allows NULL
		row, err := d.from.one(ctx, fmt.Sprintf("SELECT COALESCE(ANY_VALUE(%s), (SELECT %[1]s FROM %[2]s LIMIT 1)) AS value, COUNT(*) FROM %[2]s WHERE FALSE", read, t.sql()))
		return row["value"], err
	}
	// The first join serves a column that allows NULL, and the second any other.
	row, err := d.from.one(ctx, fmt.Sprintf("SELECT COALESCE((SELECT %s FROM (SELECT 1 AS zero_row) o LEFT JOIN %s t ON 0), "+
		"(SELECT %[1]s FROM (SELECT 1 AS zero_row) o LEFT JOIN (SELECT %[3]s FROM %[2]s LIMIT 0) t ON 0)) AS value", read, t.sql(), column))
	return row["value"], err
}

// member returns the literal for a member of an ENUM or SET. n counts from 0.
func (d *dumper) member(ctx context.Context, t table, column string, set bool, n int) (string, error) {
	number := uint64(n + 1)
	if set {
		number = 1 << n
	}
	if d.out.mysql {
		return d.memberOnMySQL(ctx, t, column, number)
	}
	block := fmt.Sprintf("BEGIN NOT ATOMIC DECLARE m TYPE OF %s.%s DEFAULT %d; SET @zero_member = HEX(CONCAT(m)); END", t.sql(), column, number)
	if _, err := d.from.conn.ExecContext(ctx, block); err != nil {
		return "", fmt.Errorf("read the members of %s: %w", column, err)
	}
	row, err := d.from.one(ctx, "SELECT @zero_member AS hex")
	return "X'" + row["hex"] + "'", err
}
