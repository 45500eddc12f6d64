package dump

import (
	"context"
	"database/sql"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/zerokeeper/zero/agent/backup/internal/sqlscan"
)

// batchSize is the size of an INSERT in bytes, and of each piece of a larger value.
// A statement stays far below max_allowed_packet, so every value that the server can hold arrives.
const batchSize = 512 << 10

// column is a column whose values are stored, and not computed.
type column struct {
	name     string // in backticks
	dataType string
	charset  string // empty unless the column has text
}

// read returns the expression that gives the exact value.
func (c column) read() string {
	switch c.dataType {
	case "float": // its own text has only six digits
		return "CAST(" + c.name + " AS DOUBLE)"
	case "enum": // an invalid value and a member '' have the same text
		return c.name + "+0"
	}
	return c.name
}

var (
	numberTypes = []string{"tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "float", "double", "enum", "year"}
	plainTypes  = []string{"date", "time", "datetime", "timestamp", "uuid", "inet4", "inet6"}
)

// literal writes a value. Bytes in hexadecimal need no character set, and pass through any client.
func (c column) literal(value []byte) string {
	ascii := func() bool { return !slices.ContainsFunc(value, func(b byte) bool { return b >= utf8.RuneSelf }) }
	switch {
	case value == nil:
		return "NULL"
	case slices.Contains(numberTypes, c.dataType):
		return string(value)
	case slices.Contains(plainTypes, c.dataType), strings.HasPrefix(c.charset, "utf8") && utf8.Valid(value), c.charset == "latin1" && ascii():
		return literal(string(value))
	}
	return hexLiteral(value)
}

func hexLiteral(value []byte) string { return "X'" + hex.EncodeToString(value) + "'" }

// columns returns the columns to copy, and whether they include a versioned table's history.
func (d *dumper) columns(ctx context.Context, t table) (list []column, history bool, err error) {
	rows, err := d.from.all(ctx, "SELECT column_name AS name, data_type AS type, character_set_name AS charset, generation_expression AS computed "+
		"FROM information_schema.columns WHERE "+t.matches("table_schema", "table_name")+" ORDER BY ordinal_position")
	if err != nil {
		return nil, false, err
	}
	var period []column
	for _, row := range rows {
		switch c := (column{sqlscan.Quote(row["name"]), row["type"], row["charset"]}); row["computed"] {
		case "":
			list = append(list, c)
		case "ROW START", "ROW END":
			period = append(period, c)
		}
	}
	if !t.versioned {
		return list, false, nil
	}
	if period == nil {
		period = []column{{name: "row_start", dataType: "timestamp"}, {name: "row_end", dataType: "timestamp"}}
	}
	settings, err := d.from.all(ctx, "SHOW VARIABLES LIKE 'system_versioning_insert_history'")
	if len(settings) == 0 || period[0].dataType != "timestamp" {
		d.warn("%s gets only its current rows: MariaDB loads a history only from 10.11 on, and only with timestamps", t.Name)
		return list, false, err
	}
	return append(list, period...), true, err
}

// rows copies a table's rows, and counts the table as whole if the destination computes the same checksum.
func (d *dumper) rows(ctx context.Context, t table, partial Name) error {
	columns, history, err := d.columns(ctx, t)
	if err != nil {
		return err
	}
	var period string
	if history {
		period = " FOR SYSTEM_TIME ALL"
		d.out.send(ctx, "SET system_versioning_insert_history=1")
	}
	// The constant keeps the lists valid for a table whose columns are all computed.
	names, reads, sums := []string{}, []string{"0"}, []string{"0"}
	for _, c := range columns {
		names, reads, sums = append(names, c.name), append(reads, c.read()), append(sums, "IFNULL(CRC32("+c.read()+"), '')")
	}
	checksum := "SELECT CONCAT(COUNT(*), ' ', IFNULL(SUM(CRC32(CONCAT_WS(',', " + strings.Join(sums, ", ") + "))), 0)) AS sum FROM "
	want, err := d.from.one(ctx, checksum+t.sql()+period)
	if err != nil {
		return err
	}
	b := batch{out: d.out, head: "INSERT INTO " + partial.sql() + " (" + strings.Join(names, ", ") + ") VALUES\n", columns: columns}
	err = d.from.each(ctx, "SELECT "+strings.Join(reads, ", ")+" FROM "+t.sql()+period, func(_ []string, values []sql.RawBytes) error {
		d.Rows++
		b.add(ctx, values[1:])
		return d.out.err
	})
	if err != nil {
		return err
	}
	b.flush(ctx)
	d.out.send(ctx, fmt.Sprintf("SET @zero_whole = @zero_whole + ((%s) = %s)", checksum+partial.sql()+period, literal(want["sum"])))
	return d.out.err
}

// batch joins rows into statements.
type batch struct {
	out     *script
	head    string
	columns []column
	text    strings.Builder
}

func (b *batch) add(ctx context.Context, values []sql.RawBytes) {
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
		const short = 128 // every number and time fits
		if size += len(value); size <= batchSize || len(value) <= short {
			b.text.WriteString(b.columns[i].literal(value))
			continue
		}
		var pieces []string
		for piece := range slices.Chunk([]byte(value), batchSize) {
			variables++
			name := "@zero_" + strconv.Itoa(variables)
			b.out.send(ctx, "SET "+name+" = "+hexLiteral(piece))
			pieces = append(pieces, name)
		}
		b.text.WriteString("CONCAT(" + strings.Join(pieces, ",") + ")")
	}
	if b.text.WriteByte(')'); variables > 0 || b.text.Len() >= batchSize {
		b.flush(ctx)
	}
}

func (b *batch) flush(ctx context.Context) {
	if b.text.Len() > 0 {
		b.out.send(ctx, b.text.String())
		b.text.Reset()
	}
}
