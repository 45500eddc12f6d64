package dump

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
)

// MySQL stores JSON in a binary form, which its text does not always give back. The parser makes a double of every DECIMAL,
// misses the last digit of some doubles, and reads dates, times and bytes as strings. So a dump also reads the type of each
// value in a document, and sets every value that the parser would change from an SQL expression.

// longLists keeps GROUP_CONCAT from cutting the types of a large document. MariaDB 12.3 allows no more.
const longLists = "group_concat_max_len=1073741824"

// maxTyped bounds the SQL for the dates and bytes of one document, because the INSERT must fit into max_allowed_packet.
const maxTyped = 16 << 20

// jsonTypes returns an expression that lists the types in a column of the table "source": those of the document, of the
// members of all its objects, and of the elements of all its arrays.
func jsonTypes(c column) string {
	return fmt.Sprintf("CONCAT_WS(',', JSON_TYPE(source.%s), (SELECT GROUP_CONCAT(IFNULL(JSON_TYPE(inside.v), 'NULL') ORDER BY inside.n) FROM "+
		"JSON_TABLE(JSON_EXTRACT(source.%[1]s, '$**.*', '$**[*]'), '$[*]' COLUMNS (n FOR ORDINALITY, v JSON PATH '$')) inside))", c.name)
}

// jsonValue is a document, or a value inside one.
type jsonValue struct {
	path     string
	token    json.Token // of an object or array, the opening bracket
	children []jsonValue
}

func readJSON(in *json.Decoder, path string) (v jsonValue, err error) {
	v.path = path
	v.token, err = in.Token()
	if _, nests := v.token.(json.Delim); !nests {
		return v, err
	}
	for in.More() {
		step := "[" + strconv.Itoa(len(v.children)) + "]"
		if v.token == json.Delim('{') {
			key, _ := in.Token()           // the next call repeats an error
			quoted, _ := json.Marshal(key) // a string
			step = "." + string(quoted)
		}
		child, err := readJSON(in, path+step)
		if err != nil {
			return v, err
		}
		v.children = append(v.children, child)
	}
	_, err = in.Token()
	return v, err
}

// inside appends the children of all objects, or of all arrays, in the order of MySQL's path **.
func (v jsonValue) inside(list []jsonValue, bracket json.Delim) []jsonValue {
	if v.token == bracket {
		list = append(list, v.children...)
	}
	for _, child := range v.children {
		list = child.inside(list, bracket)
	}
	return list
}

// exactJSON returns an expression for a document. sql is an expression for its text, and types is the result of jsonTypes.
func exactJSON(sql string, text, types []byte) string {
	in := json.NewDecoder(bytes.NewReader(text))
	in.UseNumber()
	root, err := readJSON(in, "$")
	if err != nil { // the checksum judges a text that Go cannot read
		return sql
	}
	values, kinds := root.inside(root.inside([]jsonValue{root}, '{'), '['), strings.Split(string(types), ",")
	if len(kinds) != len(values) { // compareJSON reports the types that this loses
		kinds = make([]string, len(values))
	}
	var changes strings.Builder
	for i, v := range values {
		var exact string
		switch token := v.token.(type) {
		case json.Number:
			exact = exactNumber(string(token), kinds[i])
		case string:
			if exact = exactString(token, kinds[i]); changes.Len()+len(exact) > maxTyped {
				continue
			}
		}
		if exact != "" {
			changes.WriteString("," + literal(v.path) + "," + exact)
		}
	}
	if changes.Len() == 0 {
		return sql
	}
	return "JSON_REPLACE(" + sql + changes.String() + ")"
}

// exactNumber returns the expression for a number in MySQL's text, or "" if the parser gives that text and type again.
func exactNumber(text, kind string) string {
	const safeLength, plainLimit = 15, 1e15  // MySQL writes a double beyond that limit, or below its inverse, with an exponent
	value, _ := strconv.ParseFloat(text, 64) // the decoder has checked the syntax
	shortest := strconv.FormatFloat(value, 'f', -1, 64)
	double := (text == shortest || text == shortest+".0") && math.Abs(value) < plainLimit && (value == 0 || math.Abs(value) >= 1/plainLimit)
	_, badSigned := strconv.ParseInt(text, 10, 64)
	_, badUnsigned := strconv.ParseUint(text, 10, 64)
	switch whole := badSigned == nil || badUnsigned == nil; {
	case kind == "DECIMAL" && whole:
		return "CAST(" + text + " AS DECIMAL(20))"
	case kind == "DECIMAL":
		return text
	case kind == "UNSIGNED INTEGER" && value <= math.MaxUint32: // the parser chooses the sign by the size
		return "CAST(" + text + " AS UNSIGNED)"
	case kind == "INTEGER" && value > math.MaxUint32:
		return "CAST(" + text + " AS SIGNED)"
	case whole, double && len(text) <= safeLength:
		return ""
	case double, kind == "DOUBLE" && !strings.Contains(text, "e"):
		return text + "e0"
	}
	return text // a double with an exponent
}

// exactString returns the expression for a value that MySQL's text shows as a string, or "" to leave it a string.
func exactString(text, kind string) string {
	switch kind {
	case "DATE":
		return "CAST(" + literal(text) + " AS DATE)"
	case "TIME":
		if hours, _, _ := strings.Cut(strings.TrimPrefix(text, "-"), ":"); len(hours) > 2 || hours > "31" {
			return "" // MySQL changes the hours of such a time when it stores it in a document
		}
		return "CAST(" + literal(text) + " AS TIME(6))"
	case "DATETIME":
		return "CAST(" + literal(text) + " AS DATETIME(6))"
	case "TIMESTAMP":
		if text < "1970-01-02" || text > "2038-01-18" { // out of range in some time zones
			return exactString(text, "DATETIME")
		}
		return throughColumn("TIMESTAMP(6)", literal(text))
	case "BLOB", "BIT":
		return exactBytes(text)
	}
	return ""
}

// exactBytes takes base64:typeN:DATA, where N is the protocol's number for the type of the column that the bytes came from.
func exactBytes(text string) string {
	const longestBinary, longestBit = 255, 8
	number, encoded, _ := strings.Cut(strings.TrimPrefix(text, "base64:type"), ":")
	data, err := base64.StdEncoding.DecodeString(encoded)
	switch blob := map[string]string{"249": "TINYBLOB", "250": "MEDIUMBLOB", "251": "LONGBLOB", "252": "BLOB"}[number]; {
	case err != nil:
	case number == "15":
		return hexLiteral(data)
	case number == "16" && len(data) > 0 && len(data) <= longestBit:
		return throughColumn(fmt.Sprintf("BIT(%d)", 8*len(data)), new(big.Int).SetBytes(data).String())
	case number == "254" && len(data) <= longestBinary:
		return throughColumn(fmt.Sprintf("BINARY(%d)", len(data)), hexLiteral(data))
	case blob != "":
		return throughColumn(blob, hexLiteral(data))
	}
	return ""
}

// columnCast begins the result of throughColumn.
const columnCast = "(SELECT CAST(v AS JSON) FROM JSON_TABLE("

// throughColumn gives a value a type that only a column can have, because CAST does not offer it.
func throughColumn(kind, value string) string {
	return columnCast + "JSON_ARRAY(" + value + "), '$[0]' COLUMNS (v " + kind + " PATH '$')) typed)"
}

// compareJSON warns unless the values in the loaded documents have the types of the restored ones.
func (d *dumper) compareJSON(ctx context.Context, t table, partial Name, columns []column) error {
	for _, c := range slices.DeleteFunc(slices.Clone(columns), func(c column) bool { return c.dataType != "json" }) {
		checksum := "SELECT IFNULL(SUM(CRC32(" + jsonTypes(c) + ")), 0) AS sum FROM "
		want, err := d.from.one(ctx, checksum+t.sql()+" source")
		if err != nil {
			return err
		}
		d.warnIf(ctx, "("+checksum+partial.sql()+" source) <> "+want["sum"],
			literal(fmt.Sprintf("some values in the JSON column %s of %s have their text, but another JSON_TYPE", c.name, t.Name)))
	}
	return nil
}
