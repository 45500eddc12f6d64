package jepsen

import (
	"cmp"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/model"
)

var updateRules = flag.Bool("update-rules", false, "regenerate "+rulesPath)

const (
	rulesPath    = "jepsen/model/RULES.md"
	rulesCommand = "go test ./jepsen -run TestRulesPage -update-rules"
	rulesIntro   = "<!-- Generated from jepsen/model/rules.go and assumptions.go by: " + rulesCommand + ` -->
# Safety rules

Keepers, proxies and agents follow these rules to keep five guarantees. [Concepts](../../docs/start/concepts.md#glossary) explains the terms.

- **S1** Proxies send writes only to the recorded primary. No other server with a running agent is writable.
- **S2** A switchover loses no acknowledged write.
- **S3** A lossless failover loses no acknowledged write.
- **S4** A switch ends completed everywhere or rolled back everywhere.
- **S5** No failsafe lease of the old primary outlasts the commit point.

` + "A comment such as `// R12c` marks the code that enforces a rule. `go test ./jepsen -v -run TestRulesOfTheSwitch` lists each rule's code and tests.\n" +
		"`make model` checks a model of the protocol, and checks that removing a rule breaks a guarantee.\n" +
		"[rules.go](rules.go) has each rule's further conditions and exceptions.\n"
	assumptionsIntro = `
## Assumptions

A *finding* is what ` + "`zeroctl status`" + ` reports when an assumption is broken. Most come from the readiness checks, so they appear some seconds after their cause.
[assumptions.go](assumptions.go) names the entries of ` + "`make healthy`" + ` that break each assumption.

| rules | assumption | findings |
|---|---|---|
`
)

func rulesPage(rules []model.Rule) string {
	var page strings.Builder
	page.WriteString(rulesIntro)
	for _, r := range rules {
		fmt.Fprintf(&page, "\n## %s: %s\n\n%s\n", r.ID, r.Title, r.Text)
		if r.Clauses != "" {
			page.WriteString("\n")
			for _, clause := range r.Details {
				page.WriteString("- " + clause + "\n")
			}
		}
		fmt.Fprintf(&page, "\n*Without this rule:* %s\n", r.Without)
		if !r.Modelled {
			page.WriteString("\nTests cover this rule. The model does not.\n")
		}
	}
	page.WriteString(assumptionsIntro)
	for _, a := range model.Assumptions() {
		var kinds []string
		for _, kind := range a.Kinds {
			kinds = append(kinds, fmt.Sprintf("[`%s`](../../docs/runbook.md#%[1]s)", kind))
		}
		fmt.Fprintf(&page, "| %s | %s | %s |\n", strings.Join(a.Rules, ", "), strings.TrimSpace(a.Text+" "+a.Note),
			cmp.Or(strings.Join(kinds, ", "), "none"))
	}
	return page.String()
}

// rulesExplained checks that the page is current and explains every rule and clause.
func rulesExplained(rules []model.Rule) check {
	return func(t *tree) []string {
		page, err := fs.ReadFile(t.fsys, rulesPath)
		if err != nil {
			return []string{err.Error()}
		}
		if string(page) != rulesPage(rules) {
			return []string{rulesPath + " is outdated: run " + rulesCommand}
		}
		var bad []string
		for _, r := range rules {
			if r.Title == "" || r.Without == "" {
				bad = append(bad, r.ID+" needs Title and Without")
			}
			for _, c := range r.Clauses {
				if tag := r.ID + string(c); !strings.Contains(string(page), "\n- "+tag+": ") {
					bad = append(bad, tag+" is not explained")
				}
			}
		}
		return bad
	}
}

func TestRulesPage(t *testing.T) {
	if *updateRules {
		if err := os.WriteFile("../"+rulesPath, []byte(rulesPage(model.Rules())), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	obey(t, rulesExplained(model.Rules()))
}

func TestRulesPageCanFail(t *testing.T) {
	page := func(rules []model.Rule) map[string]string { return map[string]string{rulesPath: rulesPage(rules)} }
	good := []model.Rule{{ID: "R1", Title: "One", Without: "Loss.", Clauses: "a", Details: []string{"R1a: First."}}}
	clause := []model.Rule{{ID: "R1", Title: "One", Without: "Loss.", Clauses: "a"}}
	bare := []model.Rule{{ID: "R1"}}
	canFail(t, rulesExplained(good), []badCase{
		{name: "good", files: page(good)},
		{name: "outdated", files: page(bare), want: "is outdated"},
		{name: "no page", want: "does not exist"},
	})
	canFail(t, rulesExplained(clause), []badCase{{name: "clause", files: page(clause), want: "R1a is not explained"}})
	canFail(t, rulesExplained(bare), []badCase{{name: "title", files: page(bare), want: "R1 needs Title"}})
}
