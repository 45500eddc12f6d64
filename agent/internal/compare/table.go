package compare

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// class says how a column's values are read and written in SQL.
type class int

const (
	printed  class = iota // dates, times, UUIDs and all others
	number                // integers and DECIMAL
	numbered              // ENUM, SET, BIT and YEAR, which sort by their numbers
	float
	text
	binary
	periodEnd // of a system-versioned row
)

type column struct {
	name, kind, charset, collation string
	class                          class
	members                        int // of an ENUM; may be too high
	nullable                       bool
	mysql                          bool
	descending                     bool // in a key
}

func classOf(dataType, charset string) class {
	switch dataType {
	case "tinyint", "smallint", "mediumint", "int", "bigint", "decimal":
		return number
	case "enum", "set", "bit", "year":
		return numbered
	case "float", "double":
		return float
	case "binary", "varbinary":
		return binary
	}
	if charset != null {
		return text
	}
	return printed
}

// value is an expression that prints the column exactly. A FLOAT alone prints six digits, and MySQL rounds a computed
// DOUBLE to 22 characters unless it is JSON.
func (c column) value() string {
	switch c.class {
	case numbered:
		return "CAST(" + sqlquote.Name(c.name) + " AS UNSIGNED)"
	case float:
		if c.mysql {
			return "CAST(" + sqlquote.Name(c.name) + "*1e0 AS JSON)"
		}
		return sqlquote.Name(c.name) + "*1e0"
	case periodEnd: // a current row has the greatest TIMESTAMP, which MariaDB 11.5 has raised
		return strings.ReplaceAll("IF(UNIX_TIMESTAMP(~) IN (2147483647.999999, 4294967295.999999), 0, UNIX_TIMESTAMP(~))", "~", sqlquote.Name(c.name))
	default:
		return sqlquote.Name(c.name)
	}
}

// table is what one server says of a table.
type table struct {
	name      string // for SQL
	engine    string // in lower case; "sequence" for a sequence
	versioned bool
	columns   []column // those that are compared
	key       key
	definition
}

func (t *table) transactional() bool { return t.engine == "innodb" }

// rowless reports whether the engine stores no rows. Those of a MERGE table are compared in its parts.
func (t *table) rowless() bool { return t.engine == "blackhole" || t.engine == "mrg_myisam" }

// readable refuses the engines whose rows may lie on another host, or whose locks are not known to keep rows still.
func (t *table) readable() error {
	if slices.Contains([]string{"innodb", "myisam", "aria", "archive", "csv", "memory", "sequence"}, t.engine) {
		return nil
	}
	return fmt.Errorf("the rows of the engine %s are not compared, because they may lie outside the server or change under a read lock", strings.ToUpper(t.engine))
}

// shape is equal for tables whose rows the same statements can compare.
func (t *table) shape() string { return digest(t.engine, t.versioned, t.columns, t.key) }

func digest(values ...any) string {
	return fmt.Sprintf("%.12x", sha256.Sum256(fmt.Appendln(nil, values...)))
}

// describe reads a table's definition, which is empty if the server has no such table.
func (s *server) describe(ctx context.Context, o object) (*table, error) {
	t := &table{name: o.identifier()}
	where := " WHERE table_schema=" + quote(o.Schema) + " AND table_name=" + quote(o.Name)
	found, err := s.dictionary(ctx, "SELECT table_type, LOWER(engine), table_collation FROM information_schema.tables"+where)
	if err != nil || len(found) == 0 || found[0][0] == "VIEW" {
		return t, err
	}
	t.engine, t.versioned = found[0][1], found[0][0] == "SYSTEM VERSIONED"
	if found[0][0] == "SEQUENCE" {
		t.engine = "sequence"
	}
	created, err := s.row(ctx, "SHOW CREATE TABLE "+t.name)
	if err != nil {
		return nil, err
	}
	t.facts, t.printed = []part{{"the engine", found[0][0] + found[0][1]}}, append(clauses(created[1]), part{"the default collation", plain(found[0][2])})
	if err := t.readColumns(ctx, s, where); err != nil {
		return nil, err
	}
	if t.engine == "memory" || t.rowless() || t.holdsChecksums() {
		t.stored = nil
	}
	return t, t.readIndexes(ctx, s)
}

// holdsChecksums recognises the table of pt-table-checksum under any name. Each server is meant to have its own values there.
func (t *table) holdsChecksums() bool {
	has := func(name string) bool {
		return slices.ContainsFunc(t.columns, func(c column) bool { return c.name == name })
	}
	return has("this_crc") && has("this_cnt") && (has("master_crc") || has("source_crc"))
}

func (t *table) readColumns(ctx context.Context, s *server, where string) error {
	rows, err := s.dictionary(ctx, "SELECT column_name, data_type, column_type, character_set_name, collation_name, is_nullable, extra, generation_expression, column_default "+
		"FROM information_schema.columns"+where+" ORDER BY ordinal_position")
	if err != nil || len(rows) == 0 {
		return cmp.Or(err, errChanging)
	}
	hiddenPeriod := t.versioned
	for i, r := range rows {
		c := column{name: r[0], kind: plain(r[2]), class: classOf(r[1], r[3]), charset: plain(r[3]), collation: plain(r[4]), nullable: r[5] == "YES", mysql: s.mysql}
		if r[1] == "enum" {
			c.members = strings.Count(r[2], "','") + 1
		}
		t.facts = append(t.facts, part{"column " + c.name, fmt.Sprintln(i, c.kind, c.charset, c.nullable)})
		t.stored = append(t.stored, strings.ToLower(c.name))
		t.printed = append(t.printed, part{"the collation of column " + c.name, c.collation})
		if !s.mysql && strings.HasSuffix(r[1], "char") && lossyLiteral.MatchString(r[8]) {
			// DEFAULT() needs a row, which COUNT(*) gives even an empty table.
			exact, err := s.row(ctx, "SELECT HEX(DEFAULT("+sqlquote.Name(c.name)+")) FROM (SELECT "+sqlquote.Name(c.name)+", COUNT(*) FROM "+t.name+" WHERE FALSE) one")
			if err != nil {
				return err
			}
			t.printed = append(t.printed, part{sqlquote.Name(c.name), exact[0]})
		}
		period := r[7] == "ROW START" || r[7] == "ROW END"
		hiddenPeriod = hiddenPeriod && !period
		switch {
		case period && c.class == number: // each server has its own transaction ids, and so its own history
			t.versioned = false
		case r[7] == "ROW END":
			t.columns = append(t.columns, column{name: c.name, class: periodEnd})
		case strings.Contains(r[6], "VIRTUAL"): // not stored, and it may depend on the time
		case t.engine == "sequence" && (c.name == "next_not_cached_value" || c.name == "cycle_count"): // not logged in the order of their changes
		default:
			t.columns = append(t.columns, c)
		}
	}
	if hiddenPeriod {
		t.columns = append(t.columns, column{name: "row_start"}, column{name: "row_end", class: periodEnd})
	}
	return nil
}

// readIndexes chooses the first unique index without NULL, which is InnoDB's clustered one. Otherwise it takes the index with the
// most usable columns. Statistics play no part, so that all servers choose alike.
func (t *table) readIndexes(ctx context.Context, s *server) error {
	var keys []key
	var cut bool // a column of the current index was unusable
	err := s.each(ctx, "SHOW INDEX FROM "+t.name, func(names, row []string) {
		r := map[string]string{}
		for i, name := range names {
			r[name] = row[i]
		}
		if len(keys) == 0 || keys[len(keys)-1].index != r["Key_name"] {
			keys, cut = append(keys, key{index: r["Key_name"], unique: r["Non_unique"] == "0"}), false
		}
		k := &keys[len(keys)-1]
		i := slices.IndexFunc(t.columns, func(c column) bool { return c.name == r["Column_name"] })
		if i >= 0 && t.columns[i].class == periodEnd { // a point covers all versions of a row
			cut = true
			return
		}
		t.facts = append(t.facts, part{"index " + k.index, fmt.Sprintln(r["Seq_in_index"], r["Column_name"], r["Non_unique"])})
		if cut = cut || i < 0 || r["Index_type"] != "BTREE" || r["Sub_part"] != null || r["Visible"] == "NO" || r["Ignored"] == "YES" || r["Comment"] == "disabled"; cut {
			k.unique = false
			return
		}
		c := t.columns[i]
		c.descending = r["Collation"] == "D"
		k.columns, k.unique = append(k.columns, c), k.unique && !c.nullable
	})
	keys = slices.DeleteFunc(keys, func(k key) bool { return len(k.columns) == 0 })
	if i := slices.IndexFunc(keys, func(k key) bool { return k.unique }); i >= 0 {
		t.key = keys[i]
	} else if len(keys) > 0 {
		t.key = slices.MinFunc(keys, func(a, b key) int { return cmp.Or(len(b.columns)-len(a.columns), cmp.Compare(a.index, b.index)) })
	}
	return err
}

var (
	displayWidth = regexp.MustCompile(`\b((?:tiny|small|medium|big)?int|year)\(\d+\)| /\* [^*]* \*/`)
	oldUTF8      = regexp.MustCompile(`utf8(\b|_)`)
	versionMark  = regexp.MustCompile(`/\*M?!\d+`)
	// What servers with the same data may print differently. information_schema gives the collations.
	incidental = regexp.MustCompile(" (CHARACTER SET|COLLATE) \\w+|CONSTRAINT `([^`]|``)*` | (DATA|INDEX) DIRECTORY ?= ?'[^']*'| TABLESPACE = `[^`]*`|" +
		` ON (DELETE|UPDATE) (RESTRICT|NO ACTION)|\b_(utf8mb[34]|latin1|ascii)\b|,$`)
	firstName = regexp.MustCompile("^[A-Z ]*(`([^`]|``)*`|\\((`([^`]|``)*`,? ?)+\\))|^[A-Z]+ KEY")
	partition = regexp.MustCompile(`^\(?((?:SUB)?PARTITION) (\S+) .*ENGINE = \w+`)
	union     = regexp.MustCompile(`UNION=\(.*\)`)
	// MariaDB prints a default in utf8mb3, with ? for all that this character set lacks.
	lossyLiteral = regexp.MustCompile(`^'([^']|'')*\?([^']|'')*'$`)
)

// plain removes what only the server's version decides in the name of a type or collation.
func plain(name string) string {
	return versionMark.ReplaceAllString(oldUTF8.ReplaceAllString(displayWidth.ReplaceAllString(name, "$1"), "utf8mb3$1"), "/*")
}

// clauses divides SHOW CREATE TABLE. It leaves out the table's options, such as AUTO_INCREMENT, ROW_FORMAT and encryption.
func clauses(created string) (parts []part) {
	for _, line := range strings.Split(created, "\n")[1:] {
		line = strings.TrimSpace(incidental.ReplaceAllString(plain(line), ""))
		if before, after, ok := strings.Cut(line, " INVISIBLE"); ok { // its place depends on the version
			line = before + after + " INVISIBLE"
		}
		switch {
		case strings.HasPrefix(line, ")"):
			parts = append(parts, part{"UNION", union.FindString(line)})
		case strings.HasPrefix(line, "PARTITION BY SYSTEM_TIME"): // each server adds such partitions by itself
			return append(parts, part{"the partitions", "SYSTEM_TIME"})
		case partition.MatchString(line): // without the list's parentheses, which move when a neighbour is dropped
			m := partition.FindStringSubmatch(line)
			parts = append(parts, part{m[1] + " `" + strings.Trim(m[2], "`") + "`", strings.Trim(line, "() */")})
		default:
			parts = append(parts, part{cmp.Or(firstName.FindString(line), "a constraint or partition"), line})
		}
	}
	return parts
}
