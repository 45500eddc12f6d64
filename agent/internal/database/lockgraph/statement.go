package lockgraph

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/sqlquote"
	"github.com/zerokeeper/zero/transport/sqlscan"
)

// words are a statement's keywords, names and dots, in lower case.
type words []string

// wordsOf skips strings and comments. The statement may be cut anywhere.
func wordsOf(statement string) (list words) {
	s := sqlscan.New(strings.ToLower(statement), sqlquote.Mode{})
	for t := s.Next(); t.Kind != sqlscan.End; t = s.Next() {
		if name, named := t.Name(); named || t.Kind == sqlscan.Number || t.Is(".") {
			list = append(list, name)
		}
	}
	return list
}

// name reports whether the words name an object, in a session with that default database.
func (w words) name(o Object, database string) bool {
	if o.Name == "" {
		return o.Database == "" || o.Database == database || slices.Contains(w, strings.ToLower(o.Database))
	}
	for i, word := range w {
		in := database
		if i >= 2 && w[i-1] == "." {
			in = w[i-2]
		}
		if strings.EqualFold(word, o.Name) && strings.EqualFold(in, o.Database) {
			return true
		}
	}
	return false
}

// mode returns the mode in which the statement first asks for an object. Replication's row events have no words, and write.
func (w words) mode(o Object) string {
	has := func(word string) bool { return slices.Contains(w, word) }
	verb := ""
	if len(w) > 0 {
		verb = w[0]
	}
	switch {
	case o.Database == "" && (verb == "flush" || verb == "backup" || verb == "set"):
		return shared
	case o.Name == "" && o.Database != "" && (has("database") || has("schema")):
		return exclusive
	case o.Name == "":
		return intention
	}
	switch verb {
	case "select", "with", "show", "explain", "describe":
		if !has("update") {
			return read
		}
	case "lock":
		if has("write") {
			return noReadWrite
		}
		return readOnly
	case "flush":
		return noWrite
	case "optimize", "repair":
		return noReadWrite
	case "alter", "create", "drop", "rename", "truncate":
		if o.isTable() && (verb == "alter" || has("index")) {
			return upgradable
		}
		return exclusive
	}
	return write
}

// Names reports whether a statement names an object, in a session with that default database.
func Names(statement string, o Object, database string) bool {
	return wordsOf(statement).name(o, database)
}

// Verb returns the kind of a statement that writes, such as ALTER TABLE, or "". It returns only keywords, so no value can leak.
func Verb(statement string) (verb string, ddl bool) {
	w := wordsOf(statement)
	if len(w) == 0 {
		return "", false
	}
	verb = strings.ToUpper(w[0])
	switch w[0] {
	case "insert", "update", "delete", "replace", "load":
		return verb, false
	case "alter", "create", "drop", "rename", "truncate", "optimize", "analyze", "repair":
		for _, word := range w[1:min(len(w), 4)] {
			if word == "table" || word == "index" || word == "database" {
				return verb + " " + strings.ToUpper(word), true
			}
		}
		return verb, true
	}
	return "", false
}
