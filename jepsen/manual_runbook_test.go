package jepsen

import (
	"fmt"
	"go/ast"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/finding"
)

const runbookPath = "docs/runbook.md"

var (
	codeSpan   = regexp.MustCompile("`([^`]+)`")
	formatVerb = regexp.MustCompile(`%[.\d]*[a-z]`)
	kindRow    = regexp.MustCompile(`(?m)^\| (<a id=[^|]+) \| ([^|]+) \|`)
	kindName   = regexp.MustCompile("^<a id=\"([^\"]+)\"></a>`([^`]+)`$")
	// reasonWriters are the keeper's functions that word why a failover would be refused.
	reasonWriters = regexp.MustCompile(`^(Obstacles|unasked)$`)
)

// kindGaps holds each kind to one row of the runbook, with its anchor and severity, and each row to its kinds.
// A row with several kinds has <br> between them, and gives one severity for all or one for each.
func kindGaps(page string, kinds []finding.Kind) (bad []string) {
	rows := map[string]string{}
	for _, row := range kindRow.FindAllStringSubmatch(page, -1) {
		names, severities := strings.Split(row[1], "<br>"), strings.Split(row[2], "<br>")
		if len(severities) == 1 {
			severities = slices.Repeat(severities, len(names))
		}
		for i, name := range names {
			m := kindName.FindStringSubmatch(name)
			if m == nil || len(severities) != len(names) {
				bad = append(bad, fmt.Sprintf("%s needs an anchor and one severity", name))
				continue
			}
			if m[1] != m[2] || rows[m[1]] != "" || !slices.Contains(kinds, finding.Kind(m[1])) {
				bad = append(bad, fmt.Sprintf("the row of %s is a second one, has another anchor, or has no kind", m[2]))
			}
			rows[m[1]] = severities[i]
		}
	}
	for _, kind := range kinds {
		f := kind.New("text")
		if anchor, _ := strings.CutPrefix(f.Anchor, path.Base(runbookPath)+"#"); rows[anchor] != string(f.Severity) {
			bad = append(bad, fmt.Sprintf("%s has no row for the %s kind %s", runbookPath, f.Severity, kind))
		}
		if !strings.HasSuffix(f.Remedy, ".") {
			bad = append(bad, fmt.Sprintf("the remedy of %s is no sentence", kind))
		}
	}
	return bad
}

func TestRunbookHasEveryKind(t *testing.T) {
	page, err := fs.ReadFile(house(t).fsys, runbookPath)
	if err != nil {
		t.Fatal(err)
	}
	for _, gap := range kindGaps(string(page), finding.Kinds()) {
		t.Error(gap)
	}
	const row = "| <a id=\"brake\"></a>`brake` | warning | Take it off. |\n"
	for page, gaps := range map[string]int{
		row: 0, "": 1, row + row: 1, strings.Replace(row, "warning", "note", 1): 1, strings.Replace(row, "brake", "break", 1): 2,
	} {
		if got := kindGaps(page, []finding.Kind{finding.Brake}); len(got) != gaps {
			t.Errorf("%q: %q, want %d gaps", page, got, gaps)
		}
	}
	const shared = "| <a id=\"brake\"></a>`brake`<br><a id=\"no-proxy\"></a>`no-proxy` | warning<br>note | Do both. |\n"
	with := func(old, fresh string) string { return strings.Replace(shared, old, fresh, 1) }
	for page, gaps := range map[string]int{
		shared: 0, shared + row: 1, with("<br>note", ""): 1, with("warning<br>note", "note<br>warning"): 2,
		with("note", "note<br>note"): 4, with(`<a id="no-proxy"></a>`, ""): 2,
	} {
		if got := kindGaps(page, []finding.Kind{finding.Brake, finding.NoProxy}); len(got) != gaps {
			t.Errorf("%q: %q, want %d gaps", page, got, gaps)
		}
	}
}

// unusedKinds lists the kinds that no program raises.
func unusedKinds(t *tree) (bad []string) {
	used := map[string]bool{}
	var declared []*ast.Ident
	for _, f := range t.source {
		if f.test || within(f.dir, "jepsen") {
			continue
		}
		ast.Inspect(f.ast, func(node ast.Node) bool {
			switch n := node.(type) {
			case *ast.SelectorExpr:
				used[n.Sel.Name] = used[n.Sel.Name] || nameOf(n.X) == "finding"
			case *ast.ValueSpec:
				if f.dir == "transport/finding" && n.Names[0].IsExported() {
					declared = append(declared, n.Names...)
				}
			}
			return true
		})
	}
	for _, name := range declared {
		if !used[name.Name] {
			bad = append(bad, t.at(name.Pos(), "no program uses finding.%s", name.Name))
		}
	}
	return bad
}

func TestRunbookKindsAreRaised(t *testing.T) {
	obey(t, unusedKinds)
	const table = "package finding\nvar Fire = critical()"
	canFail(t, unusedKinds, []badCase{
		{name: "raised", files: map[string]string{"transport/finding/a.go": table, "agent/a.go": "package a\nvar f = finding.Fire.New()"}},
		{name: "unused", files: map[string]string{"transport/finding/a.go": table}, want: "no program uses finding.Fire"},
	})
}

// wording returns the text of a string expression, with "…" for each part that varies.
func wording(node ast.Node) string {
	switch e := node.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil { // fails for numbers
			return formatVerb.ReplaceAllString(text, "…")
		}
	case *ast.BinaryExpr:
		if e.Op == token.ADD {
			return wording(e.X) + wording(e.Y)
		}
	}
	return "…"
}

// eachWording calls fn for each string expression in root.
func eachWording(root ast.Node, fn func(pos token.Pos, text string)) {
	ast.Inspect(root, func(node ast.Node) bool {
		text := wording(node)
		if strings.Trim(text, "…") == "" {
			return true
		}
		fn(node.Pos(), text)
		return false
	})
}

// reasonGaps checks the tables that quote a text in their first column. The code has each quote, and the runbook quotes
// each obstacle to a failover that has four words or more.
func reasonGaps(t *tree) []string {
	page, err := fs.ReadFile(t.fsys, runbookPath)
	if err != nil {
		return []string{err.Error()}
	}
	var quotes, texts, bad []string
	for line := range strings.Lines(string(page)) {
		if strings.HasPrefix(line, "|") && !kindRow.MatchString(line) {
			for _, m := range codeSpan.FindAllStringSubmatch(strings.Split(line, "|")[1], -1) {
				quotes = append(quotes, m[1])
			}
		}
	}
	for _, f := range t.source {
		if f.test || !anyWithin(f.dir, []string{"cluster/keeper", "cli/ctl", "agent"}) {
			continue
		}
		eachWording(f.ast, func(_ token.Pos, text string) { texts = append(texts, text) })
		for _, decl := range f.ast.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && within(f.dir, "cluster/keeper") && reasonWriters.MatchString(fn.Name.Name) {
				eachWording(fn, func(pos token.Pos, text string) {
					if len(strings.Fields(text)) >= 4 && !slices.ContainsFunc(quotes, func(q string) bool { return strings.Contains(text, q) }) {
						bad = append(bad, t.at(pos, "%s has no row for %q", runbookPath, text))
					}
				})
			}
		}
	}
	for _, q := range quotes {
		if !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, q) }) {
			bad = append(bad, fmt.Sprintf("%s quotes %q, which the code does not print", runbookPath, q))
		}
	}
	return bad
}

func TestRunbook(t *testing.T) { obey(t, reasonGaps) }

func TestRunbookCanFail(t *testing.T) {
	with := func(row, code string) map[string]string {
		return map[string]string{runbookPath: row, "cluster/keeper/a.go": "package a\n" + code}
	}
	const row = "| `proxy … is on fire` | `other` |\n"
	const obstacle = `func Obstacles() { add("proxy %s is on fire", id) }`
	canFail(t, reasonGaps, []badCase{
		{name: "good", files: with(row, obstacle)},
		{name: "only a comment", files: with(row, "// proxy … is on fire"), want: "does not print"},
		{name: "no row", files: with("", obstacle), want: `no row for "proxy … is on fire"`},
		{name: "log line", files: with("", `func f() { a.log.Warn("proxy %s is on fire") }`)},
	})
}
