package sqlload

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/markers"
)

// SystemDatabases are those of the server and of zero.
var SystemDatabases = []string{"mysql", "sys", "information_schema", "performance_schema", mysql.ChecksDatabase, markers.Database}

func isSystem(database string) bool {
	return slices.Contains(SystemDatabases, strings.ToLower(database))
}

// class says what a statement acts on.
type class int

const (
	onOther class = iota
	onObject
	onDatabase
	onAccounts
	onServer
	onLocks
	setsVariables
	usesDatabase
)

// target is a classified statement.
type target struct {
	class          class
	object         token  // such as TABLE, in DDL
	database, name string // the database is empty unless the statement names it
}

var (
	objects = strings.Fields("DATABASE SCHEMA TABLE TABLES VIEW TRIGGER FUNCTION PROCEDURE PACKAGE EVENT SEQUENCE INDEX USER ROLE SERVER INSTANCE TABLESPACE")
	// beforeName are the words that may stand before a name.
	beforeName = strings.Fields("IF NOT EXISTS LOW_PRIORITY HIGH_PRIORITY DELAYED IGNORE INTO FROM TABLE")
)

func classify(s *tokens) target {
	switch verb, second := s.at(0), s.at(1); {
	case verb.Is("INSERT", "REPLACE", "UPDATE", "DELETE", "TRUNCATE"):
		return named(s, 1)
	case verb.Is("CREATE", "ALTER", "DROP", "RENAME"):
		return classifyDDL(s)
	case verb.Is("GRANT", "REVOKE"), verb.Is("SET") && second.Is("PASSWORD", "DEFAULT", "ROLE"):
		return target{class: onAccounts}
	case verb.Is("SET"):
		return target{class: setsVariables}
	case verb.Is("USE"):
		return target{class: usesDatabase, database: second.value()}
	case verb.Is("LOCK", "UNLOCK"):
		return target{class: onLocks}
	case verb.Is("CHANGE", "STOP", "RESET", "PURGE", "FLUSH", "INSTALL", "UNINSTALL", "SHUTDOWN", "RESTART", "CLONE"),
		verb.Is("START") && !second.Is("TRANSACTION"):
		return target{class: onServer}
	}
	return target{}
}

func classifyDDL(s *tokens) target {
	i := s.find(1, objects...)
	for s.has(i) && s.at(i-1).Is("=", "@") { // a definer without quotes
		i = s.find(i+1, objects...)
	}
	t := named(s, i+1)
	t.object = s.at(i)
	switch {
	case t.object.Is("USER", "ROLE"):
		t.class = onAccounts
	case t.object.Is("SERVER", "INSTANCE"):
		t.class = onServer
	case t.object.Is("TABLESPACE", ""):
		t.class = onOther
	case t.object.Is("INDEX"):
		return named(s, s.find(i, "ON")+1)
	case t.object.Is("DATABASE", "SCHEMA") && !s.at(i+1).Is("DEFAULT", "CHARACTER", "CHARSET", "COLLATE"):
		t.class, t.database, t.name = onDatabase, t.name, ""
	}
	return t
}

func named(s *tokens, i int) target {
	i = s.skip(i, beforeName...)
	if s.at(i + 1).Is(".") {
		return target{class: onObject, database: s.at(i).value(), name: s.at(i + 2).value()}
	}
	return target{class: onObject, name: s.at(i).value()}
}

// namesOwnAccount reports whether a statement about accounts names one with which zero logs in.
func namesOwnAccount(s *tokens) bool {
	for i := 1; s.has(i); i++ {
		name := s.at(i).value()
		ofZero := strings.HasPrefix(name, "zero_") && !s.at(i+1).Is(".") && !s.at(i-1).Is("BY", ".")
		root := name == "root" && s.at(i+1).Is("@") && s.at(i+2).value() == "localhost"
		itself := s.at(i).Is("CURRENT_USER") || s.at(i).Is("USER") && s.at(i+1).Is("(")
		if ofZero || root || itself {
			return true
		}
	}
	return s.at(1).Is("PASSWORD") && !s.at(2).Is("FOR")
}

// assignment is one part of a SET statement.
type assignment struct {
	name        string // in lower case; a user variable has its @
	global      bool
	first, last int // tokens
}

// ofReplication are the session's variables that decide whether and how a statement reaches the replicas.
var ofReplication = strings.Fields("sql_log_bin binlog_format gtid_next gtid_seq_no gtid_domain_id server_id skip_replication")

func assignments(s *tokens) (list []assignment) {
	globals := []string{"GLOBAL", "PERSIST", "PERSIST_ONLY"}
	global := false // a keyword also counts for the parts after it
	for i := 1; s.has(i); i = s.find(i, ",") + 1 {
		global = s.at(i).Is(globals...) || global && !s.at(i).Is("SESSION", "LOCAL")
		name := s.skip(i, append(globals, "SESSION", "LOCAL", "@", ".")...)
		a := assignment{name: strings.ToLower(s.at(name).value()), global: global, first: i, last: s.find(i, ",") - 1}
		if s.at(i).Is("@") && s.at(i+1).Is("@") {
			a.global = s.at(i + 2).Is(globals...)
		} else if s.at(i).Is("@") {
			a.name, a.global = "@"+a.name, false
		}
		if a.last >= a.first {
			list = append(list, a)
		}
	}
	return list
}
