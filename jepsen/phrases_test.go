package jepsen

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	keeperPhrases = components + "phrase"
	cliPhrases    = "cli/internal/phrase"
)

// phraseLayers leaves out the agent and the proxy. They match many messages of servers and tools, which syntax cannot tell from zero's.
var phraseLayers = []string{"fsm", "cluster", "transport", "cli"}

// phraseReaders may take facts from zero's own texts.
var phraseReaders = []string{"fsm/phrases.go", keeperPhrases, cliPhrases}

// textMatch is a pattern, as the source spells it, that a folder or file looks for in a text.
type textMatch struct{ place, pattern string }

// noPhrases are the matches that do not depend on how zero words a fact.
var noPhrases = []textMatch{
	// Errors of libraries and servers, which have no type.
	{"cluster/guard.go", `"not found"`},
	{"transport/survey/tables.go", `"references invalid"`},
	{"cluster/guard.go", `"file resize error: "`},
	{"cluster/guard.go", "unix.ENOSPC.Error()"},
	{"cluster/guard.go", "unix.EDQUOT.Error()"},
	{"cluster/scan.go", `"not found"`},
	{"cluster/logging.go", `"cannot take snapshot now"`},
	{"cluster/logging.go", "fsm.ErrOlder.Error()"}, // raft keeps only the text of the error
	{"cli/daemon/settings", `"\n"`},
	{"transport/conf", "`\"`"},
	{components + "health", `"require_secure_transport"`},
	{components + "health", `"max_user_connections"`},

	// A remedy that names the option file gets one more sentence on MySQL.
	{components + "health", `"my.cnf"`},
	{components + "health", `"PERSIST"`},

	// Tokens of SQL.
	{"transport/sqlscan", "w"},
	{"cli/internal/sqlload", `"0x"`},
	// Names of tables and rows.
	{"fsm/change.go", `"monitor "`},
	{components + "replicas", "clientsOf"},
}

var (
	// proseName matches the fields and variables that hold a text for people.
	proseName = regexp.MustCompile(`^(Comment|Condition|Detail|Effect|Error|Input|Msg|Note|Reason|Remedy|RequestedBy|Text|Thawed|VoteRule|What|Why|` +
		`detail|note|reason|remedy|warning|why)$`)
	searchFunction = regexp.MustCompile(`^strings\.(Contains|EqualFold|(Has|Cut)(Prefix|Suffix)|Cut|(Last)?Index)$`)
	listSearch     = regexp.MustCompile(`^slices\.(Contains|Index)$`)
	regexpMethod   = regexp.MustCompile(`^(MatchString|Find(All)?String\w*)$`)
	// words matches a lower-case word beside a space. SQL, names and codes have none.
	words = regexp.MustCompile(`\b[a-z]{2,}:? | [a-z]{2,}\b`)
	// templateComparison matches the comparison of a value with several words.
	templateComparison = regexp.MustCompile(`\b(eq|ne) [$.][\w.]* "[^"]* [^"]*"`)
)

// phraseRule sees only syntax. It refuses a search in a text for people, a search for words, and the comparison of such a text
// with words.
func phraseRule(t *tree) (bad []string) {
	const advice = "use a typed reason or a field; only a phrase package reads a stored text"
	eachTextMatch(t, func(m textMatch, pos token.Pos) {
		if !slices.ContainsFunc(noPhrases, m.listedAs) {
			bad = append(bad, t.at(pos, "a text is matched with %s: %s. If the words are not zero's, list them in noPhrases", m.pattern, advice))
		}
	})
	for _, p := range t.files {
		if path.Ext(p) != ".html" || !within(p, "cli") {
			continue
		}
		text, err := fs.ReadFile(t.fsys, p)
		if err != nil {
			return append(bad, err.Error())
		}
		for _, found := range templateComparison.FindAll(text, -1) {
			bad = append(bad, fmt.Sprintf("%s: %s: %s", p, found, advice))
		}
	}
	return bad
}

func (m textMatch) listedAs(row textMatch) bool {
	return m.pattern == row.pattern && within(m.place, row.place)
}

func eachTextMatch(t *tree, found func(textMatch, token.Pos)) {
	constants := wordConstants(t)
	for _, f := range t.source {
		if f.test || f.dir == keepertest || !anyWithin(f.dir, phraseLayers) || anyWithin(f.path, phraseReaders) {
			continue
		}
		for n := range ast.Preorder(f.ast) {
			if pattern := patternOf(n, constants[f.dir]); pattern != nil {
				found(textMatch{f.path, types.ExprString(pattern)}, pattern.Pos())
			}
		}
	}
}

// patternOf returns what n looks for in a text, or nil.
func patternOf(n ast.Node, constants []string) ast.Expr {
	switch n := n.(type) {
	case *ast.CallExpr:
		called, ok := n.Fun.(*ast.SelectorExpr)
		switch {
		case !ok || len(n.Args) == 0:
		case regexpMethod.MatchString(called.Sel.Name) && isProse(n.Args[0]):
			return called.X
		case len(n.Args) == 2 && listSearch.MatchString(types.ExprString(called)) && hasWords(n.Args[1], constants):
			return n.Args[1]
		case len(n.Args) == 2 && searchFunction.MatchString(types.ExprString(called)):
			if isProse(n.Args[0]) || hasWords(n.Args[1], constants) {
				return n.Args[1]
			}
		}
	case *ast.BinaryExpr:
		switch {
		case n.Op != token.EQL && n.Op != token.NEQ:
		case isProse(n.X) && hasWords(n.Y, constants):
			return n.Y
		case isProse(n.Y) && hasWords(n.X, constants):
			return n.X
		}
	case *ast.SwitchStmt:
		for _, clause := range n.Body.List {
			for _, value := range clause.(*ast.CaseClause).List {
				if isProse(n.Tag) && hasWords(value, constants) {
					return value
				}
			}
		}
	}
	return nil
}

func isProse(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.Ident:
		return proseName.MatchString(e.Name)
	case *ast.SelectorExpr:
		return isProse(e.Sel)
	case *ast.CallExpr: // the text of an error, or a conversion
		return strings.HasSuffix(types.ExprString(e.Fun), ".Error") || len(e.Args) == 1 && isProse(e.Args[0])
	}
	return false
}

// hasWords reports whether e is made of a literal with words, or of one of the constants.
func hasWords(e ast.Expr, constants []string) bool {
	switch e := e.(type) {
	case *ast.BasicLit:
		return words.MatchString(e.Value)
	case *ast.Ident:
		return slices.Contains(constants, e.Name)
	case *ast.BinaryExpr:
		return hasWords(e.X, constants) || hasWords(e.Y, constants)
	case *ast.CallExpr:
		return slices.ContainsFunc(e.Args, func(arg ast.Expr) bool { return hasWords(arg, constants) })
	case *ast.CompositeLit:
		return slices.ContainsFunc(e.Elts, func(field ast.Expr) bool { return hasWords(field, constants) })
	case *ast.KeyValueExpr:
		return hasWords(e.Value, constants)
	}
	return false
}

// wordConstants returns the untyped constants with words, by package. A constant with a type is a typed reason.
func wordConstants(t *tree) map[string][]string {
	names := map[string][]string{}
	for _, f := range t.source {
		for _, d := range f.ast.Decls {
			group, ok := d.(*ast.GenDecl)
			if f.test || !ok || group.Tok != token.CONST {
				continue
			}
			for _, spec := range group.Specs {
				constant := spec.(*ast.ValueSpec)
				for i, value := range constant.Values {
					if constant.Type == nil && hasWords(value, nil) {
						names[f.dir] = append(names[f.dir], constant.Names[i].Name)
					}
				}
			}
		}
	}
	return names
}

func TestNoDecisionReadsASentence(t *testing.T) { obey(t, phraseRule) }

func TestListedMatchesExist(t *testing.T) {
	unused := slices.Clone(noPhrases)
	eachTextMatch(house(t), func(m textMatch, _ token.Pos) { unused = slices.DeleteFunc(unused, m.listedAs) })
	for _, row := range unused {
		t.Errorf("%s no longer matches %s: remove it from noPhrases", row.place, row.pattern)
	}
}

// The layers keep the writer of each of these phrases apart from its reader. Both must keep the released spelling.
func TestPhrasesBetweenPrograms(t *testing.T) {
	tree := house(t)
	spells := func(place, text string) bool {
		for _, f := range tree.source {
			if f.test || !within(f.path, place) {
				continue
			}
			for n := range ast.Preorder(f.ast) {
				if literal, ok := n.(*ast.BasicLit); ok && strings.Contains(literal.Value, text) {
					return true
				}
			}
		}
		return false
	}
	for _, p := range []struct{ writer, written, reader, read string }{
		{keeperPhrases, `"skipped: operator"`, cliPhrases, `"skipped: operator"`},
		{keeperPhrases, `"spare keeper"`, cliPhrases, `"spare keeper"`},
		{keeperPhrases, `"archive"`, cliPhrases, `"archive"`},
		{keeperPhrases, `"off"`, cliPhrases, `"off"`},
		{keeperPhrases, `"version "`, cliPhrases, `"version "`},
		{"agent/internal/replication", "or rebuild the server. Do not skip", keeperPhrases, `"rebuild"`},
		{"agent/internal/database/mariadb", "CONCAT('UTC ',", keeperPhrases, "^UTC "},
		{"agent/internal/database/mariadb", "', in July '", keeperPhrases, ", in July "},
		{"agent/internal/database/mysql8", "CONCAT('UTC ',", keeperPhrases, "^UTC "},
		{"agent/internal/database/mysql8", "', in July '", keeperPhrases, ", in July "},
	} {
		if !spells(p.writer, p.written) || !spells(p.reader, p.read) {
			t.Errorf("%s must write %#q, and %s must read %#q, as released programs do", p.writer, p.written, p.reader, p.read)
		}
	}
}

func TestPhraseRuleCanFail(t *testing.T) {
	in := func(file, body string) map[string]string {
		return map[string]string{file: "package p\nfunc f() {" + body + "}\nconst lost = \" is lost\"\nconst busy cause = \"is busy\"\n"}
	}
	const search = `strings.HasPrefix(r.Error, state)`
	canFail(t, phraseRule, []badCase{
		{name: "a search in a field", files: in("cluster/a.go", search), want: "cluster/a.go:2: a text is matched with state"},
		{name: "in an error", files: in("transport/a.go", `strings.Contains(strings.ToLower(err.Error()), "full")`), want: `with "full"`},
		{name: "for words", files: in("cli/a.go", `strings.Cut(s, "down since "+day)`), want: "down since"},
		{name: "for a constant", files: in("cli/a.go", `strings.HasSuffix(s, lost)`), want: "with lost"},
		{name: "a regular expression", files: in("cli/a.go", `since.FindStringSubmatch(c.Detail)`), want: "with since"},
		{name: "a comparison", files: in("cli/a.go", `_ = c.Comment == "a proxy refused "+id`), want: "a proxy refused"},
		{name: "a reversed comparison", files: in("cli/a.go", `_ = lost != why`), want: "with lost"},
		{name: "a row in a list", files: in("fsm/a.go", `slices.Contains(skipped, Omission{Reason: lost})`), want: "with Omission"},
		{name: "a switch", files: in("cli/a.go", `switch p.Why { case "", "no replica": }`), want: "no replica"},
		{name: "a template", files: map[string]string{"cli/a.html": `{{if eq .VoteRule "skipped: config"}}`}, want: "cli/a.html: eq .VoteRule"},
		{name: "listed for another place", files: in("cli/a.go", `_ = err.Error() == "not found"`), want: "not found"},
		{name: "listed", files: in("cluster/scan.go", `_ = err.Error() == "not found"`)},
		{name: "a reader", files: in(keeperPhrases+"/a.go", search)},
		{name: "a test", files: in("cluster/a_test.go", search)},
		{name: "a typed reason", files: in("cli/a.go", `_ = why == busy`)},
		{name: "an empty or repeated text", files: in("cli/a.go", `_ = r.Error != "" && r.Error != logged`)},
		{name: "names and SQL", files: in("cli/a.go", `strings.HasPrefix(name, "binlog_"); strings.Cut(s, " IDENTIFIED ")`)},
		{name: "a code in a template", files: map[string]string{"cli/a.html": `{{if eq .State "done"}}<p class="a b">`}},
	})
}
