package replay

import (
	"bytes"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Judge returns why something of the transaction may have outlasted its connection, or nil. unanswered is the command that
// was under way, or nil. database is the session's current one. With a nil catalog, Judge goes by the texts alone.
func (j *Journal) Judge(unanswered *state.Statement, database string, c *Catalog) *Refusal {
	scan := effectScan{catalog: c, databases: map[uint32]string{}}
	if j.Started {
		database = j.Start.Database()
	}
	scan.use(database)
	for i := range j.Steps {
		if why := scan.step(&j.Steps[i]); why != nil {
			return why
		}
	}
	if unanswered == nil || unanswered.Info.Count == 1 && unanswered.Info.Ends(0) && unanswered.Info.NeverCommits { // ROLLBACK
		return nil
	}
	if j.commitsOnlyReads(unanswered) {
		if scan.views {
			return ErrCommit
		}
		return nil
	}
	last := j.stepOf(unanswered)
	return scan.step(&last)
}

// commitsOnlyReads reports whether x is the plain COMMIT of a transaction whose texts show no write. Its outcome does not matter.
func (j *Journal) commitsOnlyReads(x *state.Statement) bool {
	return j.Started && onlyEnds(x.Info) && !x.Info.NeverCommits &&
		!slices.ContainsFunc(j.Steps, func(s Step) bool { return s.Info.Class >= sqltext.ClassDML })
}

// effectScan walks through a transaction, and looks for effects that outlast a rollback.
type effectScan struct {
	catalog    *Catalog
	databases  map[uint32]string // all that have been current, by checksum
	statements int
	views      bool // a statement may name a view, whose function could write
}

func (scan *effectScan) use(database string) {
	database = sqltext.LowerASCII([]byte(database))
	scan.databases[checksum(database)] = database
}

func (scan *effectScan) step(s *Step) *Refusal {
	effects := slices.Concat(s.Info.Effects...)
	for _, e := range effects {
		if e.Kind == sqltext.EffUse {
			scan.use(e.Key)
		}
	}
	switch s.data[0] {
	case packet.ComInitDB, packet.ComStmtPrepare, packet.ComStmtFetch, packet.ComStmtReset, packet.ComFieldList:
		s.onlyReads = true
		return nil
	case packet.ComStmtExecute, packet.ComStmtBulkExecute:
		scan.use(s.Stmt.Scope.Database)
	case packet.ComQuery:
	default:
		return Refuse(Lasting, "it has a command that is no statement")
	}
	text := s.Text()
	statements, sure := s.mode.Words(text)
	if bytes.IndexByte(text, '\\') >= 0 && (s.Stmt != nil || s.Info.Count > 1 && effects != nil) {
		// The server may have read the text under another sql_mode.
		other := s.mode
		other.NoBackslashEscapes = !other.NoBackslashEscapes
		if more, valid := other.Words(text); valid && !slices.EqualFunc(more, statements, slices.Equal) {
			sure = false
		}
	}
	if !sure || s.Info.Dynamic || text == nil {
		return Refuse(Lasting, "it has dynamic SQL, a compound statement or an ambiguous text")
	}
	for _, words := range statements {
		if what := lastsByText(words, scan.statements == 0); what != "" {
			return Refuse(Lasting, "it has "+what+", which cannot be rolled back")
		}
		// A dump ties such a snapshot to a binary log position, or to its other connections. No answer would show a newer one.
		if words[0] == "start" && slices.Contains(words, "consistent") {
			return errSnapshot
		}
		scan.statements++
		if scan.catalog == nil {
			continue
		}
		if name := scan.catalog.find(words, scan.databases, lastsIfUsed); name != "" {
			return Refuse(Lasting, "it uses "+name+", which may commit, take a lock, or write to a table without transactions")
		}
		if name := scan.catalog.find(words, scan.databases, lastsIfWritten); name != "" && writes(words) {
			return Refuse(Lasting, "it may write to "+name+", which has no transactions, or leads to something that a rollback does not undo")
		}
		hasView := scan.catalog.find(words, scan.databases, view) != ""
		scan.views = scan.views || hasView
		s.onlyReads = len(statements) == 1 && s.Info.Class < sqltext.ClassDML && !hasView && s.Info.Unseen == "" && firstOf(words, "update", "share") == ""
		seesPreviousStatement := s.Info.Reads&sqltext.LeftWarnings != 0 || s.Info.Counts.ReadsRowCount // which would be SET insert_id
		s.id = idUse{
			possible: s.Answer.ID != 0 && len(statements) == 1 && !seesPreviousStatement,
			upsert:   words[0] == "replace" || firstOf(words, "duplicate", "ignore") != "",
			shared:   s.Info.Unseen != "" || hasView || scan.catalog.find(words, scan.databases, triggered) != "",
		}
	}
	return nil
}

// lastsByText names what may outlast a rollback in one statement, or returns "".
func lastsByText(words []string, first bool) string {
	if word := firstOf(words, "get_lock", "outfile", "dumpfile"); word != "" {
		return strings.ToUpper(word)
	}
	switch words[0] {
	case "select", "insert", "update", "delete", "replace", "with", "values", "table", "do", "show", "explain", "describe", "desc",
		"savepoint", "release", "use", "prepare", "deallocate", "get":
		return ""
	case "call":
		// A procedure may commit, and its answer does not show that. The catalog cannot rule it out, because another session may
		// have replaced the procedure since the call.
	case "set":
		if word := firstOf(words, "global", "persist", "persist_only", "password", "role", "resource", "autocommit", "statement"); word != "" {
			return "SET " + strings.ToUpper(word)
		}
		return ""
	case "rollback":
		if slices.Contains(words, "to") {
			return ""
		}
	case "begin", "start":
		if first && (len(words) == 1 || words[1] == "work" || words[1] == "transaction") {
			return ""
		}
	case "commit", "create", "alter", "drop", "truncate", "rename", "lock", "unlock", "load", "xa", "handler", "kill":
	default: // the first word of a syntax error could be a value
		return "a statement other than DML"
	}
	return strings.ToUpper(words[0])
}

// writes reports whether a statement may write to a table that it names.
func writes(words []string) bool {
	return words[0] != "select" && firstOf(words, "insert", "update", "delete", "replace") != ""
}

func firstOf(words []string, wanted ...string) string {
	if i := slices.IndexFunc(words, func(w string) bool { return slices.Contains(wanted, w) }); i >= 0 {
		return words[i]
	}
	return ""
}
