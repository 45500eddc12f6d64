package dump

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// batchSize is the size of an INSERT in bytes, and of each piece of a larger value.
// A statement stays far below max_allowed_packet, so every value that the server can hold arrives.
const batchSize = 512 << 10

// batchCasts ends an INSERT early, because the server builds a temporary table for each subquery of throughColumn.
const batchCasts = 32

type column struct {
	name       string // in backticks
	dataType   string
	charset    string // empty unless the column has text
	plainFloat bool   // a signed FLOAT without a number of digits
}

// read returns the expression that gives the exact value.
func (c column) read() string {
	if c.plainFloat { // MariaDB 11.8 prints no -0, and stores one only after an underflow
		return "IF(" + c.name + "=0 AND ATAN2(" + c.name + ",-1)<0,-1e-60,CAST(" + c.name + " AS DOUBLE))"
	}
	switch c.dataType {
	case "float", "double": // their own text may be rounded, or padded by ZEROFILL
		return "CAST(" + c.name + " AS DOUBLE)"
	case "enum": // an invalid value and a member '' have the same text
		return c.name + "+0"
	case "set": // the text omits a member ''
		return c.name + "|0"
	case "vector": // no other function of strings takes one
		return "UNHEX(HEX(" + c.name + "))"
	}
	return c.name
}

var (
	numberTypes = []string{"tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "float", "double", "enum", "set", "year"}
	plainTypes  = []string{"date", "time", "datetime", "timestamp", "uuid", "inet4", "inet6"}
)

// literal writes a value. Bytes in hexadecimal need no character set, and pass through any client.
func (c column) literal(value []byte) string {
	ascii := func() bool { return !slices.ContainsFunc(value, func(b byte) bool { return b >= utf8.RuneSelf }) }
	switch {
	case value == nil:
		return "NULL"
	case slices.Contains(numberTypes, c.dataType):
		return number(string(value))
	case c.dataType == "json", slices.Contains(plainTypes, c.dataType), strings.HasPrefix(c.charset, "utf8") && utf8.Valid(value), c.charset == "latin1" && ascii():
		return literal(string(value))
	}
	return hexLiteral(value)
}

// number keeps the sign of a float's zero. To the parser, -0 is the integer 0.
func number(text string) string {
	if text == "-0" {
		return "'-0'"
	}
	return text
}

func hexLiteral(value []byte) string { return "X'" + hex.EncodeToString(value) + "'" }

// layout says what to copy of a table.
type layout struct {
	columns   []column
	generated []generated
	history   bool // the columns include a versioned table's history
}

// period returns the clause that makes a SELECT include the history of a system-versioned table.
func (l layout) period() string {
	if l.history {
		return " FOR SYSTEM_TIME ALL"
	}
	return ""
}

func (d *dumper) layout(ctx context.Context, t table) (l layout, err error) {
	rows, err := d.from.all(ctx, "SELECT column_name AS name, data_type AS type, character_set_name AS charset, generation_expression AS computed, extra AS extra, "+
		"column_type AS declared FROM information_schema.columns WHERE "+t.matches("table_schema", "table_name")+" ORDER BY ordinal_position")
	if err != nil {
		return l, err
	}
	var period []column
	for _, row := range rows {
		switch c := (column{sqlquote.Name(row["name"]), row["type"], row["charset"], row["declared"] == "float"}); row["computed"] {
		case "":
			l.columns = append(l.columns, c)
		case "ROW START", "ROW END":
			period = append(period, c)
		default:
			l.generated = append(l.generated, generated{c, row["computed"], strings.Contains(row["extra"], "STORED")})
		}
	}
	if !t.versioned {
		return l, nil
	}
	if period == nil {
		period = []column{{name: "row_start", dataType: "timestamp"}, {name: "row_end", dataType: "timestamp"}}
	}
	settings, err := d.from.all(ctx, "SHOW VARIABLES LIKE 'system_versioning_insert_history'")
	if len(settings) == 0 || period[0].dataType != "timestamp" {
		d.warn("%s gets only its current rows: MariaDB loads a history only from 10.11 on, and only with timestamps", t.Name)
		return l, err
	}
	l.columns, l.history = append(l.columns, period...), true
	return l, err
}

// rows copies a table's rows, and counts the table as whole if the destination computes the same checksum.
func (d *dumper) rows(ctx context.Context, t table, partial Name) error {
	l, err := d.layout(ctx, t)
	if err != nil {
		return err
	}
	if l.history {
		d.out.send(ctx, "SET system_versioning_insert_history=1")
	}
	want, err := d.checksum(ctx, t, l.columns, l.period())
	if err != nil {
		return err
	}
	offset, err := d.offset(ctx, t, l)
	if err != nil {
		return err
	}
	names, reads := []string{}, []string{offset}
	for _, c := range l.columns {
		names, reads = append(names, c.name), append(reads, c.read())
	}
	for _, c := range l.columns {
		if c.dataType == "json" {
			reads = append(reads, jsonTypes(c))
		}
	}
	head := "INSERT INTO " + partial.sql() + " (" + strings.Join(names, ", ") + ") VALUES\n"
	batches := map[int]*batch{} // by offset, of which a zone has few
	err = d.from.each(ctx, "SELECT "+strings.Join(reads, ", ")+" FROM "+t.sql()+l.period()+" AS source", func(_ []string, values []sql.RawBytes) error {
		minutes, err := strconv.Atoi(string(values[0]))
		if err != nil {
			return fmt.Errorf("read a row's offset from UTC: %w", err)
		}
		if batches[minutes] == nil {
			batches[minutes] = newBatch(d.out, head, l.columns, minutes)
		}
		d.Rows++
		batches[minutes].add(ctx, values[1:1+len(names)], values[1+len(names):])
		return d.out.err
	})
	if err != nil {
		return err
	}
	for _, minutes := range slices.Sorted(maps.Keys(batches)) {
		batches[minutes].flush(ctx)
	}
	if err := d.verify(ctx, t, partial, want); err != nil {
		return err
	}
	return cmp.Or(d.compareGenerated(ctx, t, partial, l), d.compareJSON(ctx, t, partial, l.columns), d.out.err)
}

// batch joins rows into statements.
type batch struct {
	out     *script
	head    string
	columns []column
	zone    *time.Location // of the statements, or nil for the session's UTC
	text    strings.Builder
	casts   int // subqueries of throughColumn in text
}

// newBatch returns a batch whose statements run at an offset from UTC.
func newBatch(out *script, head string, columns []column, minutes int) *batch {
	b := &batch{out: out, head: head, columns: columns}
	if minutes != 0 {
		b.zone = zoneAt(minutes)
		zone := "time_zone=" + literal(b.zone.String())
		b.head = out.pick("SET STATEMENT "+zone+" FOR "+head, "INSERT /*+ SET_VAR("+zone+") */"+strings.TrimPrefix(head, "INSERT"))
	}
	return b
}

// add takes a row. types has the result of jsonTypes for each JSON column.
func (b *batch) add(ctx context.Context, values, types []sql.RawBytes) {
	if b.text.Len() == 0 {
		b.text.WriteString(b.head + "(")
	} else {
		b.text.WriteString(",\n(")
	}
	size, variables := 0, 0
	for i, value := range values {
		if i > 0 {
			b.text.WriteByte(',')
		}
		if b.zone != nil && b.columns[i].dataType == "timestamp" {
			value = inZone(value, b.zone)
		}
		write := func(sql string) {
			if b.columns[i].dataType == "json" {
				sql, types = exactJSON(sql, value, types[0]), types[1:]
				b.casts += strings.Count(sql, columnCast)
			}
			b.text.WriteString(sql)
		}
		const short = 128 // every number and time fits
		if size += len(value); size <= batchSize || len(value) <= short {
			write(b.columns[i].literal(value))
			continue
		}
		var pieces []string
		for piece := range slices.Chunk([]byte(value), batchSize) {
			variables++
			name := "@zero_" + strconv.Itoa(variables)
			b.out.send(ctx, "SET "+name+" = "+hexLiteral(piece))
			pieces = append(pieces, name)
		}
		whole := "CONCAT(" + strings.Join(pieces, ",") + ")"
		if b.columns[i].dataType == "json" { // MySQL's type refuses bytes
			whole = "CONVERT(" + whole + " USING utf8mb4)"
		}
		write(whole)
	}
	b.text.WriteByte(')')
	if variables > 0 || b.text.Len() >= batchSize || b.casts >= batchCasts {
		b.flush(ctx)
	}
}

func (b *batch) flush(ctx context.Context) {
	if b.text.Len() > 0 {
		b.out.send(ctx, b.text.String())
		b.text.Reset()
		b.casts = 0
	}
}
