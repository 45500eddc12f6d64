package change

import (
	"strings"
	"unicode/utf8"

	"github.com/zerokeeper/zero/transport/sqlquote"
	"github.com/zerokeeper/zero/transport/sqlscan"
)

// statement is a logged statement.
type statement struct {
	text     string
	database string // the session's default
	mode     sqlquote.Mode
	cut      bool // text lacks its end
}

// parser collects a statement's changes. Where it cannot follow the text, it reports an Unknown change.
type parser struct {
	sqlscan.Scanner
	statement
	list []Change
}

func (s statement) changes() []Change {
	p := parser{Scanner: sqlscan.New(s.text, s.mode), statement: s}
	p.parse()
	if len(p.list) == 0 {
		return nil
	}
	outline := s.outline()
	for i := range p.list {
		c := &p.list[i]
		c.Statement, c.AsText = outline, c.Kind.ChangesRows()
	}
	return p.list
}

func (p *parser) parse() {
	if p.Take("SET", "STATEMENT") {
		p.seek("FOR")
	}
	if p.Take("ANALYZE", "FORMAT", "=") {
		p.Next()
	}
	analyzed := p.Take("ANALYZE")
	switch verb := p.Next(); {
	case verb.Kind == sqlscan.End && !p.cut, verb.Is("COMMIT", "ROLLBACK", "SAVEPOINT", "RELEASE"), verb.Is("BEGIN") && p.Peek().Kind == sqlscan.End:
	case verb.Is("XA"):
		if p.Peek().Is("COMMIT", "ROLLBACK") { // the changes are in the transaction that ended with XA PREPARE
			p.note(Other)
		}
	case verb.Is("INSERT"):
		p.insert(Insert)
	case verb.Is("REPLACE"):
		p.insert(Insert, Delete)
	case verb.Is("LOAD"):
		p.load()
	case verb.Is("UPDATE"):
		p.skip("LOW_PRIORITY", "IGNORE")
		p.joined(Update)
	case verb.Is("DELETE"):
		p.delete()
	case verb.Is("TRUNCATE"):
		p.Take("TABLE")
		p.named(Table, Truncate)
	case verb.Is("CREATE"):
		p.create()
	case verb.Is("ALTER"):
		p.alter()
	case verb.Is("DROP"):
		p.drop()
	case verb.Is("GRANT", "REVOKE"), verb.Is("SET") && p.Peek().Is("PASSWORD", "DEFAULT"), verb.Is("RENAME") && p.Take("USER"):
		p.note(Account)
	case verb.Is("RENAME"):
		p.rename()
	case verb.Is("OPTIMIZE", "REPAIR"):
		p.skip("TABLE", "TABLES", "VIEW")
		p.several(Table, Other)
	case analyzed && verb.Is("TABLE", "TABLES"):
		p.several(Table, Other)
	case verb.Is("FLUSH"):
		p.note(Other)
	default: // such as the SELECT of a function that writes
		p.unknown(Other)
	}
}

func (p *parser) note(kind Kind)    { p.list = append(p.list, Change{Kind: kind}) }
func (p *parser) unknown(kind Kind) { p.list = append(p.list, Change{Kind: kind, Unknown: true}) }

// skip passes any number of the words.
func (p *parser) skip(words ...string) {
	for p.Peek().Is(words...) {
		p.Next()
	}
}

// seek passes the tokens up to the first of the words outside parentheses, and returns that token or the end.
func (p *parser) seek(words ...string) sqlscan.Token {
	for depth, dotted := 0, false; ; {
		t := p.Next()
		switch {
		case t.Kind == sqlscan.End, depth == 0 && !dotted && t.Is(words...):
			return t
		case t.Is("("):
			depth++
		case t.Is(")"):
			depth--
		}
		dotted = t.Is(".") // any word is a name after a dot
	}
}

// name reads one part of a name. A name in another character set than UTF-8 cannot be compared.
func (p *parser) name() (string, bool) {
	t := p.Next()
	name, ok := t.Name()
	if t.Kind == sqlscan.Number { // as in shop.2024
		name, ok = t.Text, true
	}
	return name, ok && utf8.ValidString(name) && !(p.cut && t.To() == len(p.text))
}

// named reads a name, and notes a change of each kind to that object.
func (p *parser) named(object string, kinds ...Kind) {
	c := Change{Object: object, Database: p.database}
	p.Take(".") // .name is in the default database
	name, ok := p.name()
	switch {
	case object == Database:
		c.Database = name
	case p.Take("."):
		var second bool
		c.Name, second = p.name()
		c.Database, ok = name, ok && second
	default:
		c.Name = name
	}
	for _, c.Kind = range kinds {
		if ok && c.Database != "" {
			p.list = append(p.list, c)
		} else {
			p.unknown(c.Kind)
		}
	}
}

func (p *parser) several(object string, kind Kind) {
	for more := true; more; more = p.Take(",") {
		p.named(object, kind)
	}
	if p.cut {
		p.unknown(kind)
	}
}

func (p *parser) insert(kinds ...Kind) {
	p.skip("LOW_PRIORITY", "DELAYED", "HIGH_PRIORITY", "IGNORE", "INTO")
	for ahead := *p; ahead.seek("ON").Kind != sqlscan.End; {
		if ahead.Take("DUPLICATE") {
			kinds = append(kinds, Update)
		}
	}
	if p.cut { // the missing end may update
		kinds = append(kinds, Update)
	}
	p.named(Table, kinds...)
}

func (p *parser) load() {
	kinds := []Kind{Insert}
	if p.seek("REPLACE", "INTO").Is("REPLACE") {
		kinds = append(kinds, Delete)
	}
	p.skip("INTO", "TABLE")
	p.named(Table, kinds...)
}

func (p *parser) delete() {
	p.skip("LOW_PRIORITY", "QUICK", "IGNORE")
	p.seek("FROM")
	// In DELETE FROM a USING t AS a, the tables follow USING. A join's USING has a parenthesis.
	if ahead := *p; ahead.seek("USING", "JOIN", "STRAIGHT_JOIN", "WHERE").Is("USING") {
		*p = ahead
	}
	p.joined(Delete)
}

// joined notes all tables of a join, although the statement may only read some of them.
func (p *parser) joined(kind Kind) {
	for {
		if p.Peek().Is("(", "{") {
			p.unknown(kind)
		} else {
			p.named(Table, kind)
		}
		next := p.seek(",", "JOIN", "STRAIGHT_JOIN", "SET", "WHERE", "ORDER", "RETURNING")
		if next.Kind == sqlscan.End && p.cut {
			p.unknown(kind)
		}
		if !next.Is(",", "JOIN", "STRAIGHT_JOIN") {
			return
		}
	}
}

// object passes the options of CREATE, ALTER or DROP, and returns the object's keyword in lower case.
func (p *parser) object() string {
	temporary := p.Take("TEMPORARY")
	for {
		t := p.Next()
		if t.Is("DEFINER") && p.Take("=") { // its name may be any keyword
			p.Next()
			if p.Take("@") {
				p.Next()
			}
		}
		if t.Kind == sqlscan.End {
			return ""
		}
		if !t.Is("TABLE", "TABLES", "VIEW", "SEQUENCE", "INDEX", "DATABASE", "SCHEMA", "TRIGGER", "PROCEDURE", "FUNCTION", "PACKAGE", "EVENT", "USER", "ROLE", "SERVER") {
			continue
		}
		if t.Is("PACKAGE") {
			p.Take("BODY")
		}
		p.Take("IF", "EXISTS")
		p.Take("IF", "NOT", "EXISTS")
		switch {
		case temporary:
			return "temporary table"
		case t.Is("TABLES", "VIEW", "SEQUENCE"):
			return Table
		case t.Is("SCHEMA"):
			return Database
		}
		return strings.ToLower(t.Text)
	}
}

// common notes the objects for which CREATE, ALTER and DROP are alike, and reports whether object is one of them.
func (p *parser) common(object string, kind Kind) bool {
	switch object {
	case "":
		p.unknown(kind)
	case "user", "role":
		p.note(Account)
	case "server":
		p.note(kind)
	case "index":
		p.seek("ON")
		p.named(Table, Alter)
	default:
		return false
	}
	return true
}

func (p *parser) create() {
	kinds := []Kind{Create}
	if p.Take("OR", "REPLACE") {
		kinds = []Kind{Drop, Create}
	}
	object := p.object()
	if p.common(object, Create) {
		return
	}
	p.named(object, kinds...)
	if object == "trigger" {
		p.seek("ON")
		p.named(Table, Alter)
	}
}

func (p *parser) drop() {
	if object := p.object(); !p.common(object, Drop) {
		p.several(object, Drop)
	}
}

func (p *parser) alter() {
	object := p.object()
	if p.common(object, Alter) {
		return
	}
	if object == Database && p.Peek().Is("DEFAULT", "CHARACTER", "CHARSET", "COLLATE", "COMMENT") {
		p.list = append(p.list, Change{Kind: Alter, Object: Database, Database: p.database})
		return
	}
	subject := p.Scanner
	also := func(kind Kind) {
		here := p.Scanner
		p.Scanner = subject
		p.named(Table, kind)
		p.Scanner = here
	}
	for p.named(object, Alter); object == Table; {
		switch t := p.seek("RENAME", "TABLE", "TRUNCATE", "DROP"); {
		case t.Kind == sqlscan.End:
			return
		case t.Is("TABLE"): // the other side of EXCHANGE PARTITION or CONVERT
			p.named(Table, Alter)
		case t.Is("RENAME") && !p.Peek().Is("COLUMN", "INDEX", "KEY"):
			also(Rename)
			p.skip("TO", "AS", "=")
			p.named(Table, Rename)
		case t.Is("TRUNCATE") && p.Peek().Is("PARTITION"):
			also(Truncate)
		case t.Is("DROP") && p.Peek().Is("PARTITION"):
			also(Drop)
		}
	}
}

func (p *parser) rename() {
	p.skip("TABLE", "TABLES")
	p.Take("IF", "EXISTS")
	for more := true; more; more = p.Take(",") {
		p.named(Table, Rename)
		p.seek("TO")
		p.named(Table, Rename)
	}
	if p.cut {
		p.unknown(Rename)
	}
}
