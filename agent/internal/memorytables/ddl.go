package memorytables

import (
	"maps"
	"strings"

	"github.com/zerokeeper/zero/transport/sqlquote"
	"github.com/zerokeeper/zero/transport/sqlscan"
)

// ddl follows the tables whose rows are in doubt through one statement of the server's binary log.
type ddl struct {
	sqlscan.Scanner
	doubts   doubts
	database string // the default one
	fold     bool   // lower_case_table_names is on
}

func (d doubts) follow(database, statement string, fold bool) {
	s := ddl{sqlscan.New(statement, sqlquote.Mode{ANSIQuotes: true}), d, database, fold}
	if s.Take("SET", "STATEMENT") {
		s.skipTo("FOR")
	}
	switch {
	case s.Take("ALTER"):
		s.alter()
	case s.Take("RENAME", "TABLE"), s.Take("RENAME", "TABLES"):
		s.Take("IF", "EXISTS")
		for more := true; more; more = s.Take(",") {
			from := s.table()
			s.skipTo("TO")
			s.rename(from, s.table())
		}
	case s.Take("DROP", "TABLE"):
		s.Take("IF", "EXISTS")
		for more := true; more; more = s.Take(",") {
			delete(d, s.table())
		}
	case s.Take("DROP", "DATABASE"), s.Take("DROP", "SCHEMA"):
		s.Take("IF", "EXISTS")
		dropped := s.name()
		maps.DeleteFunc(d, func(n Name, _ doubt) bool { return n.Database == dropped })
	case s.Take("TRUNCATE", "TABLE"), s.Take("TRUNCATE"), s.Take("CREATE", "OR", "REPLACE", "TABLE"):
		delete(d, s.table())
	}
}

func (s *ddl) alter() {
	s.Take("ONLINE")
	s.Take("IGNORE")
	if !s.Take("TABLE") {
		return
	}
	s.Take("IF", "EXISTS")
	table := s.table()
	renamed := table
	for t := s.Next(); t.Kind != sqlscan.End; t = s.Next() {
		switch {
		case t.Is("ENGINE"):
			s.convert(table)
		case t.Is("RENAME") && !s.Peek().Is("COLUMN", "INDEX", "KEY"):
			if s.Peek().Is("TO", "AS", "=") {
				s.Next()
			}
			renamed = s.table()
		}
	}
	s.rename(table, renamed)
}

// convert reads what follows the word ENGINE, which may also name a column.
func (s *ddl) convert(table Name) {
	assigned := s.Take("=")
	engine, was := strings.ToUpper(strings.Trim(s.Peek().Text, "`\"'")), s.doubts[table]
	switch memory := engine == "MEMORY" || engine == "HEAP"; {
	case memory && was == converted:
		s.doubts[table] = missing
	case !memory && (assigned || engine == "INNODB" || engine == "MYISAM" || engine == "ARIA"):
		s.doubts.leftMemory(table)
	}
}

func (s *ddl) rename(from, to Name) {
	if was, ok := s.doubts[from]; ok {
		delete(s.doubts, from)
		s.doubts[to] = was
	}
}

// skipTo passes a keyword, and all before it.
func (s *ddl) skipTo(word string) {
	for !s.Peek().Is(word, "") {
		s.Next()
	}
	s.Next()
}

func (s *ddl) name() string {
	name, _ := s.Next().Name() // anything else names no table in doubt
	if s.fold {
		return strings.ToLower(name)
	}
	return name
}

func (s *ddl) table() Name {
	first := s.name()
	if s.Take(".") {
		return Name{first, s.name()}
	}
	return Name{s.database, first}
}
