package sqlcopy

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

const drawnRows = 40

// values are those of some types of columns, as SQL. The server cuts each to its column.
type values struct {
	types []string
	edges []string // each is in every round
	draw  func() string
}

func (r rig) drawnValues(t *testing.T) {
	r.draw(t, 1, func(d *drawing) {
		statements := []string{"CREATE DATABASE drawn CHARSET utf8mb4", "USE drawn", "SET sql_mode='ALLOW_INVALID_DATES', time_zone='+00:00'"}
		families := d.families()
		for _, table := range slices.Sorted(maps.Keys(families)) {
			statements = append(statements, d.fill(table, families[table])...)
		}
		d.exec(d.from, append(statements, d.defaults()...)...)
		d.tables = []string{"floats"}
		d.copyInEveryWay()
	})
}

// fill returns the statements for a table with a column of each type.
func (d *drawing) fill(table string, v values) []string {
	var columns, rows []string
	for _, kind := range v.types {
		columns = append(columns, sqlquote.Name(kind)+" "+kind+" NULL")
		d.probe(table, sqlquote.Name(kind), kind)
	}
	all := append([]string{"NULL"}, v.edges...)
	for range drawnRows {
		all = append(all, v.draw())
	}
	for id, value := range all {
		rows = append(rows, fmt.Sprintf("(%d%s)", id, strings.Repeat(", "+value, len(columns))))
	}
	return []string{
		"CREATE TABLE " + table + " (id INT PRIMARY KEY, " + strings.Join(columns, ", ") + ")",
		"INSERT IGNORE INTO " + table + " VALUES " + strings.Join(rows, ", "),
	}
}

// probe also reads what a value's text may hide: a float's last bits and the sign of its zero, and the numbers of members.
func (d *drawing) probe(table, value, kind string) {
	reads := "HEX(CONCAT(%[1]s)), %[1]s IS NULL"
	switch family, _, _ := strings.Cut(strings.Fields(kind)[0], "("); family {
	case "FLOAT", "DOUBLE":
		reads += ", %[1]s * 1e0, ATAN2(%[1]s, -1)"
	case "ENUM", "SET":
		reads += ", %[1]s + 0"
	}
	d.probes = append(d.probes, "SELECT id, "+fmt.Sprintf(reads, value)+" FROM "+table+" ORDER BY id")
}

// defaults returns the statements for a table with drawn defaults.
func (d *drawing) defaults() []string {
	var columns []string
	for i, c := range [][2]string{
		{"DOUBLE", "-0e0"}, {"FLOAT", "-0e0"}, {"DOUBLE", d.double()}, {"FLOAT", fmt.Sprint(d.NormFloat64())}, {"BIT(64)", fmt.Sprint(d.Uint64())},
		{"DECIMAL(65,30)", d.digits(35) + "." + d.digits(30)}, {"VARCHAR(99)", d.characters()}, {"VARCHAR(99) CHARSET utf16", d.characters()},
		{"VARBINARY(99)", d.bytes()}, {"BINARY(40)", d.bytes()}, {"VARCHAR(99) CHARSET latin1", d.bytes()}, {"VARBINARY(99)", d.characters()},
	} {
		columns = append(columns, fmt.Sprintf("c%d %s NOT NULL DEFAULT %s", i, c[0], c[1]))
		d.probe("defaults", fmt.Sprintf("DEFAULT(c%d)", i), c[0])
	}
	return []string{"CREATE TABLE defaults (id INT PRIMARY KEY, " + strings.Join(columns, ", ") + ")", "INSERT INTO defaults (id) VALUES (1)"}
}

func (d *drawing) families() map[string]values {
	list := func(text string) []string { return strings.Split(text, "|") }
	texts := list("CHAR(20)|VARCHAR(40)|TINYTEXT|TEXT|MEDIUMTEXT|LONGTEXT|CHAR(0)|CHAR(9) CHARSET utf32")
	for charset := range strings.FieldsSeq("ascii latin1 latin2 cp1251 swe7 utf8mb3 ucs2 utf16 utf16le utf32 sjis cp932 gbk big5 ujis euckr") {
		texts = append(texts, "VARCHAR(40) CHARSET "+charset)
	}
	families := map[string]values{
		"numbers": {
			list("TINYINT|SMALLINT|MEDIUMINT|INT|BIGINT|TINYINT UNSIGNED|INT(12) ZEROFILL|BIGINT UNSIGNED|BIGINT ZEROFILL|BIT(1)|BIT(13)|BIT(64)|YEAR|" +
				"DECIMAL(65)|DECIMAL(65,30)|DECIMAL(5,5)|DECIMAL(9,2) ZEROFILL" + d.from.Pick("|YEAR(2)", "")),
			list("0|'0'|-0.000001|1901|1970|2000|2155|-9223372036854775808|18446744073709551615|1e80|-1e80"),
			func() string { return d.oneOf("", "-") + d.digits(22) + "." + d.digits(30) },
		},
		"floats": {
			list("FLOAT|DOUBLE|FLOAT(7,3)|FLOAT(40,20)|DOUBLE(12,2)|DOUBLE(20,10)|DOUBLE(255,30)|FLOAT UNSIGNED|DOUBLE ZEROFILL"),
			list("0|-0e0|'-0'|ROUND(0.3e0 - 0.1e0 - 0.2e0, 2)|5e-324|-5e-324|1.4e-45|1.7976931348623157e308|-1.7976931348623157e308|16777217|9007199254740993"),
			d.double,
		},
		"dates": {
			list("DATE|DATETIME|DATETIME(6)|TIMESTAMP|TIMESTAMP(3)|TIMESTAMP(6)"),
			list("0|'2015-02-31'|'2020-00-00'|'0000-01-01'|'0000-00-00 01:02:03.5'|'9999-12-31 23:59:59.999999'|'1970-01-01 00:00:00.5'|'1970-01-01 00:00:01'|'2038-01-19 03:14:07.4'"),
			func() string {
				return fmt.Sprintf("'%d-%d-%d %s'", 1950+d.IntN(100), d.IntN(13), d.IntN(32), d.clock(24))
			},
		},
		"times": {
			list("TIME|TIME(1)|TIME(6)"), list("0|'-00:00:00.000001'|'838:59:59.999999'|'-838:59:59'"),
			func() string { return "'" + d.oneOf("", "-") + d.clock(839) + "'" },
		},
		"texts": {texts, list("''|' '|'a '|'NULL'|X'eda080'|X'815c'|X'ff'"), func() string { return d.oneOf(d.characters(), d.bytes()) }},
		"bytes": {list("BINARY(9)|VARBINARY(40)|TINYBLOB|BLOB|MEDIUMBLOB|LONGBLOB" + d.from.Pick("|BLOB COMPRESSED", "")), list("''|X'00'|X'20'"), d.bytes},
		"members": {
			list(`ENUM('','2','1','a''b','\\','ü')|SET('2','1','a''b','\\','ü')|SET('','a','b')|SET('a','b') CHARSET utf16|ENUM('a','A') CHARSET binary`),
			list("0|1|2|3|''|'none'"), func() string { return fmt.Sprint(d.IntN(32)) },
		},
		"documents": {
			list("JSON"), list(`'null'|'-0.0'|'[-0.0, -0, 1E2]'|'{"": {}}'|'""'`),
			func() string {
				return fmt.Sprintf("JSON_OBJECT(%s, JSON_ARRAY(%s, %d.%s, %d, %s))", d.characters(), d.double(), d.Int32(), d.digits(20), d.Uint64(), d.characters())
			},
		},
	}
	shapes := map[string]string{
		"POINT": "(@)", "LINESTRING": "(@,@)", "POLYGON": "((0 0,@,@,0 0))", "MULTIPOINT": "(@,@)", "MULTILINESTRING": "((@,@))",
		"MULTIPOLYGON": "(((0 0,@,@,0 0)))", "GEOMETRYCOLLECTION": "(POINT(@))",
	}
	for kind, shape := range shapes {
		families["of_"+kind] = values{[]string{kind, "GEOMETRY"}, nil, func() string {
			point := fmt.Sprint(d.NormFloat64(), d.NormFloat64())
			return fmt.Sprintf("ST_GeomFromText('%s%s', %s)", kind, strings.ReplaceAll(shape, "@", point), d.oneOf("0", "4326"))
		}}
	}
	if types := d.from.Pick("INET4|INET6|UUID", ""); types != "" {
		families["addresses"] = values{list(types), list("'::'|'::ffff:1.2.3.4'|'0.0.0.0'"), func() string {
			return d.oneOf(fmt.Sprintf("X'%08x'", d.Uint32()), fmt.Sprintf("X'%016x%016x'", d.Uint64(), d.Uint64()))
		}}
	}
	return families
}

func (d *drawing) digits(most int) (digits string) {
	for range 1 + d.IntN(most) {
		digits += fmt.Sprint(d.IntN(10))
	}
	return digits
}

func (d *drawing) double() string {
	span := []int{4, 40, 130, 1020}[d.IntN(4)]
	return strconv.FormatFloat(math.Ldexp(2*d.Float64()-1, d.IntN(2*span)-span), 'e', -1, 64)
}

func (d *drawing) clock(hours int) string {
	return fmt.Sprintf("%d:%d:%d.%s", d.IntN(hours), d.IntN(60), d.IntN(60), d.digits(6))
}

func (d *drawing) characters() string {
	return fmt.Sprintf("_utf8mb4 X'%x'", d.text(12, "😀", "\x00", "\r\n", "\x1a", "\u2028", "\ufffd"))
}

func (d *drawing) bytes() string {
	data := make([]byte, d.IntN(40))
	for i := range data {
		data[i] = byte(d.Uint32())
	}
	return fmt.Sprintf("X'%x'", data)
}
