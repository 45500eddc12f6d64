package jepsen

import (
	"fmt"
	"io/fs"
	"path"
	"strings"
	"testing"
)

const (
	guaranteesPath = "docs/guarantees.md"
	indexPath      = "docs/README.md"
)

// unprovenGuarantees checks the tables whose last column is "shown by": each row names a test or a scenario, and only such as exist.
// The page leaves "jepsen/suites/" out of a suite's name.
func unprovenGuarantees(t *tree) (bad []string) {
	page, err := fs.ReadFile(t.fsys, guaranteesPath)
	if err != nil {
		return []string{err.Error()}
	}
	exists, inside, rows := provers(t), false, 0
	for n, line := range strings.Split(string(page), "\n") {
		cells := strings.Split(strings.Trim(line, "| "), "| ")
		switch last := cells[len(cells)-1]; {
		case !strings.HasPrefix(line, "|"):
			inside = false
		case last == "shown by":
			inside = true
		case inside && !strings.HasPrefix(line, "|-"):
			rows++
			names := codeSpan.FindAllStringSubmatch(last, -1)
			if len(names) == 0 {
				bad = append(bad, fmt.Sprintf("%s:%d: the row names no test", guaranteesPath, n+1))
			}
			for _, m := range names {
				if !exists[m[1]] && !exists["jepsen/suites/"+m[1]] {
					bad = append(bad, fmt.Sprintf("%s:%d: %s does not exist", guaranteesPath, n+1, m[1]))
				}
			}
		}
	}
	if rows == 0 {
		bad = append(bad, guaranteesPath+" has no table of failures")
	}
	return bad
}

func TestGuaranteesNameTests(t *testing.T) {
	obey(t, unprovenGuarantees)
	with := func(rows string) map[string]string {
		return map[string]string{guaranteesPath: "| failure | shown by |\n|---|---|\n" + rows, "jepsen/suites/e2e/a_test.go": "package a\nfunc TestFire() {}\n"}
	}
	canFail(t, unprovenGuarantees, []badCase{
		{name: "good", files: with("| `fire` | `e2e.TestFire` |\n\n| another | table |\n")},
		{name: "renamed", files: with("| fire | `e2e.TestFire`, `e2e.TestSmoke` |\n"), want: "e2e.TestSmoke does not exist"},
		{name: "no test", files: with("| fire | none |\n"), want: "names no test"},
		{name: "no rows", files: with(""), want: "no table"},
	})
}

const (
	benchmarksPath = "docs/reference/benchmarks.md"
	pausesHead     = "| writes pause after |"
)

// unequalPauses checks that the README and the guarantees repeat the benchmarks' table of pauses exactly.
func unequalPauses(t *tree) (bad []string) {
	var measured string
	for _, name := range []string{benchmarksPath, "README.md", guaranteesPath} {
		page, err := fs.ReadFile(t.fsys, name)
		if err != nil {
			return []string{err.Error()}
		}
		_, rest, found := strings.Cut(string(page), pausesHead)
		switch table, _, _ := strings.Cut(rest, "\n\n"); {
		case !found:
			bad = append(bad, name+" has no table of pauses")
		case name == benchmarksPath:
			measured = table
		case table != measured:
			bad = append(bad, fmt.Sprintf("the table of pauses in %s differs from that in %s", name, benchmarksPath))
		}
	}
	return bad
}

func TestOneTableOfPauses(t *testing.T) {
	obey(t, unequalPauses)
	const table = pausesHead + "\n| a crash | 1 s |\n\n"
	with := func(readme string) map[string]string {
		return map[string]string{benchmarksPath: table, guaranteesPath: "Text.\n\n" + table + "More.", "README.md": readme}
	}
	canFail(t, unequalPauses, []badCase{
		{name: "good", files: with(table)},
		{name: "outdated", files: with(strings.Replace(table, "1 s", "2 s", 1)), want: "in README.md differs"},
		{name: "missing", files: with("Text."), want: "README.md has no table"},
	})
}

// distantPages checks that every page is at most two links from the README, by way of the index.
func distantPages(t *tree) (bad []string) {
	for _, name := range t.files {
		link, ok := strings.CutPrefix(name, "docs/")
		if !ok || path.Ext(name) != ".md" {
			continue
		}
		from := indexPath
		if name == indexPath {
			from, link = "README.md", name
		}
		text, err := fs.ReadFile(t.fsys, from)
		if err != nil {
			return []string{err.Error()}
		}
		if !strings.Contains(string(text), "]("+link) {
			bad = append(bad, fmt.Sprintf("%s has no link to %s", from, name))
		}
	}
	return bad
}

func TestEveryPageIsTwoLinksAway(t *testing.T) {
	obey(t, distantPages)
	with := func(readme, index string) map[string]string {
		return map[string]string{"README.md": readme, indexPath: index, "docs/ha/a.md": ""}
	}
	canFail(t, distantPages, []badCase{
		{name: "good", files: with("[manual](docs/README.md)", "[a](ha/a.md)")},
		{name: "not in the index", files: with("[manual](docs/README.md)", ""), want: "no link to docs/ha/a.md"},
		{name: "no way to the index", files: with("", "[a](ha/a.md)"), want: "no link to docs/README.md"},
	})
}
