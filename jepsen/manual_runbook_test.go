package jepsen

import (
	"fmt"
	"go/ast"
	"go/token"
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const runbookPath = "docs/runbook.md"

var (
	codeSpan   = regexp.MustCompile("`([^`]+)`")
	formatVerb = regexp.MustCompile(`%[.\d]*[a-z]`)

	// statusWriters names, by directory, the functions that word the problems of "zeroctl status".
	statusWriters = map[string]*regexp.Regexp{
		"cluster/keeper":       regexp.MustCompile(`(?i)problems$|^(obstacles|unasked)$`),
		"cluster/keeper/tasks": regexp.MustCompile(`^problems$`),
		"cli/ctl":              regexp.MustCompile(`^(troubles|strangers|disagreements|statusWithout)$`),
		"agent":                regexp.MustCompile(`^alarm$`),
	}
	// alarmSetters are the agent's methods that raise an alarm.
	alarmSetters = []string{"SetWarning", "SetAlarm", "SetUnfit"}
)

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

// problemSources returns the code in f that words a problem or an alarm.
// An alarm that only passes on an error's text is not found.
func problemSources(f sourceFile) (found []ast.Node) {
	for _, decl := range f.ast.Decls {
		fn, ok := decl.(*ast.FuncDecl)
		if !ok {
			continue
		}
		for dir, names := range statusWriters {
			if within(f.dir, dir) && names.MatchString(fn.Name.Name) {
				found = append(found, fn)
			}
		}
		if f.dir != "agent" && !within(f.dir, "agent/internal") {
			continue
		}
		assigned := map[string][]ast.Node{}
		ast.Inspect(fn, func(node ast.Node) bool {
			switch n := node.(type) {
			case *ast.AssignStmt:
				if name, ok := n.Lhs[0].(*ast.Ident); ok {
					assigned[name.Name] = append(assigned[name.Name], n.Rhs[0])
				}
			case *ast.KeyValueExpr:
				if nameOf(n.Key) == "alarm" {
					found = append(found, n.Value)
				}
			case *ast.CallExpr:
				if slices.Contains(alarmSetters, calledName(n)) {
					for _, arg := range n.Args {
						found = append(append(found, arg), assigned[nameOf(arg)]...)
					}
				}
			}
			return true
		})
	}
	return found
}

// runbookGaps checks both directions: the code has each quote of the runbook's
// first column, and the runbook quotes each problem of four words or more.
func runbookGaps(t *tree) []string {
	page, err := fs.ReadFile(t.fsys, runbookPath)
	if err != nil {
		return []string{err.Error()}
	}
	var quotes, texts, bad []string
	for line := range strings.Lines(string(page)) {
		if strings.HasPrefix(line, "|") {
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
		for _, node := range problemSources(f) {
			eachWording(node, func(pos token.Pos, text string) {
				if len(strings.Fields(text)) >= 4 && !slices.ContainsFunc(quotes, func(q string) bool { return strings.Contains(text, q) }) {
					bad = append(bad, t.at(pos, "%s has no row for %q", runbookPath, text))
				}
			})
		}
	}
	for _, q := range quotes {
		if !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, q) }) {
			bad = append(bad, fmt.Sprintf("%s quotes %q, which the code does not print", runbookPath, q))
		}
	}
	return bad
}

func TestRunbook(t *testing.T) { obey(t, runbookGaps) }

func TestRunbookCanFail(t *testing.T) {
	with := func(row, dir, code string) map[string]string {
		return map[string]string{runbookPath: row, dir + "/a.go": "package a\n" + code}
	}
	const row, missing = "| `proxy … is on fire` | `other` |\n", `no row for "proxy … is on fire"`
	const problem = `func fireProblems() { add("proxy %s is on fire", id) }`
	canFail(t, runbookGaps, []badCase{
		{name: "good", files: with(row, "cluster/keeper", problem)},
		{name: "only a comment", files: with(row, "agent", "// proxy … is on fire"), want: "does not print"},
		{name: "keeper", files: with("", "cluster/keeper/fleet", problem), want: missing},
		{name: "zeroctl", files: with("", "cli/ctl", `func troubles() { use("proxy " + id + " is on fire") }`), want: missing},
		{name: "alarm", files: with("", "agent", `func f() { a.SetWarning(x, "proxy %s is on fire") }`), want: missing},
		{name: "alarm in a variable", files: with("", "agent", `func f() { s := "proxy %s is on fire"; a.SetAlarm(s) }`), want: missing},
		{name: "alarm in a verdict", files: with("", "agent", `func f() { use(verdict{alarm: "proxy %s is on fire"}) }`), want: missing},
		{name: "log line", files: with("", "agent", `func f() { a.log.Warn("proxy %s is on fire") }`)},
	})
}
