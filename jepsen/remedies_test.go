package jepsen

import (
	"fmt"
	"go/ast"
	"go/token"
	"io/fs"
	"regexp"
	"strings"
	"testing"
)

// stateFile matches the names of what zero and the servers keep for themselves. Join files and passwords are the operator's.
const stateFile = `[\w/-]*\.(json|db)\b|auto\.cnf|trust/|zero-clone|zero-held|zero_partial|/var/lib/zero/(keeper|agent|proxy)\b|(--)?(data )?director(y|ies)`

// byHand matches an order to get rid of such a file.
var byHand = regexp.MustCompile(`(?i)\b(delete|remove|wipe|rm( -\w+)?) ((the|its|their|that|this|whole|agent's|keeper's|proxy's) )*(` + stateFile + `)` +
	`|\bempty (the|its|their) (data )?director` +
	`|\bmove (it|the file|its [\w -]*directory) (away|aside)` +
	`|\b(restore|mend)[\w ]*, or (delete|remove) it\b` +
	`|\bdelete (that file|the links|the file (to|first))`)

// remedyRule reads the programs' strings and the manual.
func remedyRule(t *tree) (bad []string) {
	const advice = "%q: clean up automatically, or name a command such as zeroctl repair or reset"
	find := func(text string) string {
		return byHand.FindString(strings.Join(strings.Fields(strings.ReplaceAll(text, "`", "")), " "))
	}
	for _, f := range t.source {
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if s, ok := n.(*ast.BasicLit); ok && s.Kind == token.STRING && find(s.Value) != "" {
				bad = append(bad, t.at(s.Pos(), advice, find(s.Value)))
			}
			return !f.test && !within(f.dir, "jepsen")
		})
	}
	for _, name := range t.files {
		if !strings.HasSuffix(name, ".md") || !within(name, "docs") && name != "README.md" && name != "SECURITY.md" {
			continue
		}
		page, err := fs.ReadFile(t.fsys, name)
		if err != nil {
			return append(bad, err.Error())
		}
		for i, line := range strings.Split(string(page), "\n") {
			if found := find(line); found != "" && !strings.Contains(line, "/left-TIME") { // a host that has left has no state
				bad = append(bad, fmt.Sprintf("%s:%d: "+advice, name, i+1, found))
			}
		}
	}
	return bad
}

func TestNoRemedyDeletesAStateFile(t *testing.T) { obey(t, remedyRule) }

func TestRemedyRuleCanFail(t *testing.T) {
	page := func(text string) map[string]string { return map[string]string{"docs/a.md": text} }
	canFail(t, remedyRule, []badCase{
		{name: "a message", files: map[string]string{"agent/a.go": `package agent; const e = "damaged: move it away"`}, want: "move it away"},
		{name: "a file", files: page("Then delete `filters.json`."), want: "delete filters.json"},
		{name: "a directory", files: page("Delete its data directory."), want: "Delete its data directory"},
		{name: "a command", files: page("rm -rf /var/lib/zero/keeper"), want: "rm -rf"},
		{name: "what zero does", files: page("The agent deletes `filters.json`.")},
		{name: "the operator's file", files: page("rm zeroagent.join")},
	})
}
