package dump

import (
	"bytes"
	"context"
	"encoding/json"
	"math"
	"strconv"
	"strings"
)

// MySQL stores JSON in a binary form, which its text does not always give back. The parser makes a double of every DECIMAL,
// misses the last digit of some doubles, and reads dates, times and bytes as strings.

// exactJSON returns an expression for a JSON value. sql is an expression for its text. Each number that the parser may change
// is set again from an SQL literal.
func exactJSON(sql string, text []byte) string {
	in := json.NewDecoder(bytes.NewReader(text))
	in.UseNumber()
	var numbers strings.Builder
	if !findNumbers(in, "$", &numbers) || numbers.Len() == 0 { // the checksum judges a text that Go cannot read
		return sql
	}
	return "JSON_REPLACE(" + sql + numbers.String() + ")"
}

// findNumbers reads the value at a path, and writes arguments of JSON_REPLACE.
func findNumbers(in *json.Decoder, path string, out *strings.Builder) (ok bool) {
	token, err := in.Token()
	switch token := token.(type) {
	case json.Number:
		if exact := exactNumber(string(token)); exact != "" {
			out.WriteString("," + literal(path) + "," + exact)
		}
	case json.Delim:
		for i := 0; in.More(); i++ {
			step := "[" + strconv.Itoa(i) + "]"
			if token == '{' {
				key, _ := in.Token()           // the next call repeats an error
				quoted, _ := json.Marshal(key) // a string
				step = "." + string(quoted)
			}
			if !findNumbers(in, path+step, out) {
				return false
			}
		}
		_, err = in.Token()
	}
	return err == nil
}

// exactNumber returns the SQL literal for a number in MySQL's text, or "" if the parser gives that text again.
func exactNumber(text string) string {
	const safeLength, plainLimit = 15, 1e15  // MySQL writes a double beyond that limit, or below its inverse, with an exponent
	value, _ := strconv.ParseFloat(text, 64) // the decoder has checked the syntax
	shortest := strconv.FormatFloat(value, 'f', -1, 64)
	double := (text == shortest || text == shortest+".0") && math.Abs(value) < plainLimit && (value == 0 || math.Abs(value) >= 1/plainLimit)
	_, badSigned := strconv.ParseInt(text, 10, 64)
	_, badUnsigned := strconv.ParseUint(text, 10, 64)
	switch {
	case badSigned == nil, badUnsigned == nil, double && len(text) <= safeLength:
		return ""
	case double:
		return text + "e0"
	}
	return text // a DECIMAL, or a double with an exponent
}

// warnOfTypedJSON counts the values with dates, times or bytes. Their text does not tell them from strings.
func (d *dumper) warnOfTypedJSON(ctx context.Context, t table, columns []column) error {
	for _, c := range columns {
		if c.dataType != "json" {
			continue
		}
		value := "source." + c.name
		row, err := d.from.one(ctx, "SELECT COUNT(*) AS n FROM "+t.sql()+" source WHERE IF("+value+" <> CAST(CAST("+value+" AS CHAR) AS JSON), "+
			"(SELECT COUNT(*) FROM JSON_TABLE(JSON_EXTRACT(JSON_ARRAY("+value+"), '$**.*', '$**[*]'), '$[*]' COLUMNS (v JSON PATH '$')) inside "+
			"WHERE JSON_TYPE(v) IN ('DATE', 'TIME', 'DATETIME', 'TIMESTAMP', 'BLOB', 'BIT', 'OPAQUE')), 0)")
		if err != nil {
			return err
		}
		if row["n"] != "0" {
			d.warn("the JSON column %s of %s has dates, times or bytes in %s rows, which arrive as strings with the same text", c.name, t.Name, row["n"])
		}
	}
	return nil
}
