package memorytables

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

var le = binary.LittleEndian

// errValue never quotes the value, because it reaches logs and findings.
var errValue = errors.New("a value has an unknown form")

// The types of a table map. A MEMORY table has no BLOB, TEXT, JSON or geometry.
const (
	typeFloat     = 4
	typeDouble    = 5
	typeDate      = 10
	typeYear      = 13
	typeVarchar   = 15
	typeBit       = 16
	typeTimestamp = 17
	typeDatetime  = 18
	typeTime      = 19
	typeDecimal   = 246
	typeEnum      = 247
	typeSet       = 248
	typeString    = 254
)

var integers = map[string]struct{ kind, size byte }{"tinyint": {1, 1}, "smallint": {2, 2}, "mediumint": {9, 3}, "int": {3, 4}, "bigint": {8, 8}}

// column says how a row event holds a column's values.
type column struct {
	kind     byte
	metadata []byte
	nullable bool
	size     int  // of a value, or of the length before it
	counted  bool // a value begins with its length
	padded   bool // the server fills a value up with zeros, and may log it with or without them

	selected string                            // an expression that gives the value without a loss
	encode   func(text string) ([]byte, error) // turns that into the value, without its length
}

const columnsQuery = `SELECT COLUMN_NAME AS name, DATA_TYPE AS type, COLUMN_TYPE AS definition, IS_NULLABLE AS nullable,
CHARACTER_OCTET_LENGTH AS octets, NUMERIC_PRECISION AS digits, NUMERIC_SCALE AS scale, DATETIME_PRECISION AS fraction
FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? ORDER BY ORDINAL_POSITION`

// columnOf takes a row of columnsQuery.
func columnOf(r core.Record) (column, error) {
	name := sqlquote.Name(r["name"])
	c := column{nullable: r["nullable"] == "YES", selected: "CAST(" + name + " AS BINARY)"}
	octets, digits, scale, fraction := int(r.Uint("octets")), int(r.Uint("digits")), int(r.Uint("scale")), int(r.Uint("fraction"))
	unsigned := "CAST(" + name + " AS UNSIGNED)"
	switch kind := r["type"]; kind {
	case "tinyint", "smallint", "mediumint", "int", "bigint":
		c.kind, c.size, c.selected = integers[kind].kind, int(integers[kind].size), unsigned
		c.encode = number(func(n uint64) []byte { return little(n, c.size) })
	case "year":
		c.kind, c.size, c.selected = typeYear, 1, unsigned
		c.encode = number(func(n uint64) []byte { return little(max(n, 1900)-1900, 1) })
	case "bit":
		c.kind, c.metadata, c.size, c.selected = typeBit, []byte{byte(digits % 8), byte(digits / 8)}, (digits+7)/8, unsigned
		c.encode = number(func(n uint64) []byte { return big(n, c.size) })
	case "enum", "set":
		c.kind, c.metadata, c.selected = typeString, choiceMetadata(kind == "set", r["definition"]), unsigned
		c.size = int(c.metadata[1])
		c.encode = number(func(n uint64) []byte { return little(n, c.size) })
	case "float", "double":
		c.kind, c.size, c.selected = typeDouble, 8, name+" * 1e0" // the column itself is sent rounded
		if kind == "float" {
			c.kind, c.size = typeFloat, 4
		}
		c.metadata = []byte{byte(c.size)}
		c.encode = func(text string) ([]byte, error) { return encodeFloat(text, c.size) }
	case "decimal":
		c.kind, c.metadata, c.size = typeDecimal, []byte{byte(digits), byte(scale)}, decimalSize(digits-scale)+decimalSize(scale)
		c.encode = func(text string) ([]byte, error) { return encodeDecimal(text, digits-scale, scale) }
	case "date":
		c.kind, c.size, c.encode = typeDate, 3, encodeDate
	case "time":
		c.temporal(typeTime, 3, fraction, encodeTime)
	case "datetime":
		c.temporal(typeDatetime, 5, fraction, encodeDatetime)
	case "timestamp":
		c.temporal(typeTimestamp, 4, fraction, encodeTimestamp)
	case "varchar", "varbinary":
		c.text(octets)
		c.kind, c.metadata = typeVarchar, little(uint64(octets), 2)
	case "char", "binary":
		c.text(octets)
		c.padded = kind == "binary"
	case "inet4":
		c.text(4)
		c.padded = true
	case "inet6", "uuid":
		c.text(16)
		c.padded = true
	default:
		return c, fmt.Errorf("zero cannot write the type %s of its column %s", kind, name)
	}
	return c, nil
}

func (c *column) text(octets int) {
	c.kind, c.metadata, c.counted, c.size = typeString, []byte{typeString ^ byte(octets&0x300>>4), byte(octets)}, true, 1
	if octets > math.MaxUint8 {
		c.size = 2
	}
	c.encode = func(text string) ([]byte, error) { return []byte(text), nil }
}

// temporal is for a type whose fraction of a second takes a byte for two digits.
func (c *column) temporal(kind byte, size, digits int, encode func(text string, fractionSize int) ([]byte, error)) {
	c.kind, c.metadata, c.size = kind, []byte{byte(digits)}, size+(digits+1)/2
	c.encode = func(text string) ([]byte, error) { return encode(text, (digits+1)/2) }
}

// put appends a value to a row. Equal values give equal bytes, whether they come from a SELECT or from a log.
func (c column) put(row, value []byte) []byte {
	if c.padded {
		value = bytes.TrimRight(value, "\x00")
	}
	if c.counted {
		row = append(row, little(uint64(len(value)), c.size)...)
	}
	return append(row, value...)
}

// take reads a value of a row event.
func (c column) take(f *fields) []byte {
	if c.counted {
		return f.take(f.fixed(c.size))
	}
	return f.take(c.size)
}

func little(n uint64, size int) []byte { return le.AppendUint64(nil, n)[:size] }
func big(n uint64, size int) []byte    { return binary.BigEndian.AppendUint64(nil, n)[8-size:] }

func number(encode func(uint64) []byte) func(string) ([]byte, error) {
	return func(text string) ([]byte, error) {
		n, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return nil, errValue
		}
		return encode(n), nil
	}
}

// choiceMetadata has the type of an ENUM or a SET, and the size of its values, which follows from the number of members.
func choiceMetadata(set bool, definition string) []byte {
	members, quoted := 1, false
	for _, b := range []byte(definition) {
		quoted = quoted != (b == '\'')
		if b == ',' && !quoted {
			members++
		}
	}
	switch {
	case set && members > 32:
		return []byte{typeSet, 8}
	case set:
		return []byte{typeSet, byte((members + 7) / 8)}
	case members > math.MaxUint8:
		return []byte{typeEnum, 2}
	}
	return []byte{typeEnum, 1}
}

func encodeFloat(text string, size int) ([]byte, error) {
	f, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil:
		return nil, errValue
	case size == 4:
		return le.AppendUint32(nil, math.Float32bits(float32(f))), nil
	}
	return le.AppendUint64(nil, math.Float64bits(f)), nil
}

// decimalSize is the size of the digits on one side of the point: four bytes for nine, and a byte for two of the rest.
func decimalSize(digits int) int { return digits/9*4 + (digits%9+1)/2 }

// encodeDecimal writes groups of nine digits, counted from the point. A negative number is inverted, and so is the first bit.
func encodeDecimal(text string, before, after int) (value []byte, _ error) {
	text, negative := strings.CutPrefix(text, "-")
	whole, fraction, _ := strings.Cut(text, ".")
	whole = strings.TrimLeft(whole, "0")
	if len(whole) > before || len(fraction) != after || before+after == 0 {
		return nil, errValue
	}
	digits := []byte(strings.Repeat("0", before-len(whole)) + whole + fraction)
	for _, part := range [][]byte{digits[:before%9], digits[before%9:]} {
		for group := range slices.Chunk(part, 9) {
			n, err := strconv.ParseUint(string(group), 10, 32)
			if err != nil {
				return nil, errValue
			}
			value = append(value, big(n, decimalSize(len(group)))...)
		}
	}
	if negative {
		for i := range value {
			value[i] = ^value[i]
		}
	}
	value[0] ^= 0x80
	return value, nil
}

// partsOf returns the count numbers of a date or a time, and its microseconds. It takes dates such as 0000-00-00.
func partsOf(text string, count int) (parts []int64, micro int64, _ error) {
	text, fraction, _ := strings.Cut(text, ".")
	list := strings.FieldsFunc(text, func(r rune) bool { return r == '-' || r == ':' || r == ' ' })
	if len(list) != count {
		return nil, 0, errValue
	}
	for _, part := range append(list, (fraction + "000000")[:6]) {
		n, err := strconv.ParseInt(part, 10, 32)
		if err != nil {
			return nil, 0, errValue
		}
		parts = append(parts, n)
	}
	return parts[:count], parts[count], nil
}

func fractionOf(micro int64, size int) []byte {
	return big(uint64(micro/[...]int64{1e6, 1e4, 1e2, 1}[size]), size)
}

func encodeDate(text string) ([]byte, error) {
	p, _, err := partsOf(text, 3)
	if err != nil {
		return nil, err
	}
	return little(uint64(p[0]<<9|p[1]<<5|p[2]), 3), nil
}

func encodeTime(text string, fractionSize int) ([]byte, error) {
	p, micro, err := partsOf(text, 3)
	if err != nil {
		return nil, err
	}
	packed := (p[0]<<12|p[1]<<6|p[2])<<24 | micro
	if strings.HasPrefix(text, "-") {
		packed, micro = -packed, -micro
	}
	return append(big(uint64(packed>>24+1<<23), 3), fractionOf(micro, fractionSize)...), nil
}

func encodeDatetime(text string, fractionSize int) ([]byte, error) {
	p, micro, err := partsOf(text, 6)
	if err != nil {
		return nil, err
	}
	packed := 1<<39 | (p[0]*13+p[1])<<22 | p[2]<<17 | p[3]<<12 | p[4]<<6 | p[5]
	return append(big(uint64(packed), 5), fractionOf(micro, fractionSize)...), nil
}

// encodeTimestamp takes a time in UTC.
func encodeTimestamp(text string, fractionSize int) ([]byte, error) {
	p, micro, err := partsOf(text, 6)
	if err != nil {
		return nil, err
	}
	seconds := time.Date(int(p[0]), time.Month(p[1]), int(p[2]), int(p[3]), int(p[4]), int(p[5]), 0, time.UTC).Unix()
	return append(big(uint64(max(seconds, 0)), 4), fractionOf(micro, fractionSize)...), nil
}
