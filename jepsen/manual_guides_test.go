package jepsen

import (
	"fmt"
	"go/ast"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	firstPages = 10
	firstWords = 10000
	// quickStart needs a Docker engine. `make compose` plays its steps without one.
	quickStart = "start/quickstart.md"
)

var (
	numberedPage = regexp.MustCompile(`(?m)^\d+\. \[[^]]+\]\(([^)#]+)\)`)
	shellCommand = regexp.MustCompile(`^(zero(ctl|keeper|proxy|agent)|systemctl|runuser|apt-get|mariadb|mysql|helm|kubectl|docker) `)
)

// longFirstPages checks the numbered list with which the index begins. Words are counted as by wc.
func longFirstPages(t *tree) []string {
	index, err := fs.ReadFile(t.fsys, indexPath)
	if err != nil {
		return []string{err.Error()}
	}
	head, _, _ := strings.Cut(string(index), "\n## ")
	pages, words := numberedPage.FindAllStringSubmatch(head, -1), 0
	if len(pages) != firstPages || strings.Count(head, "](") != firstPages {
		return []string{fmt.Sprintf("%s must begin with a numbered list of %d pages, and no other link", indexPath, firstPages)}
	}
	for _, page := range pages {
		text, err := fs.ReadFile(t.fsys, path.Join("docs", page[1]))
		if err != nil {
			return []string{err.Error()}
		}
		words += len(strings.Fields(string(text)))
	}
	if words > firstWords {
		return []string{fmt.Sprintf("the first pages have %d words, the limit is %d: move what not every site needs", words, firstWords)}
	}
	return nil
}

func TestFirstPagesAreShort(t *testing.T) {
	obey(t, longFirstPages)
	with := func(pages, words int) map[string]string {
		return map[string]string{indexPath: strings.Repeat("1. [a](a.md)\n", pages) + "\n## More\n[b](b.md)", "docs/a.md": strings.Repeat("word ", words)}
	}
	canFail(t, longFirstPages, []badCase{
		{name: "good", files: with(10, 1000)},
		{name: "too long", files: with(10, 1001), want: "10010 words"},
		{name: "too many", files: with(11, 1), want: "list of 10 pages"},
	})
}

// fencedBlock is a block of code in a page. Its lines have no indentation.
type fencedBlock struct {
	line              int
	heading, language string
	lines             []string
}

func fencedBlocks(text string) (blocks []fencedBlock) {
	var open *fencedBlock
	heading := ""
	for n, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		language, fence := strings.CutPrefix(line, "```")
		switch {
		case fence && open == nil:
			open = &fencedBlock{line: n + 1, heading: heading, language: language}
		case fence:
			blocks, open = append(blocks, *open), nil
		case open != nil:
			open.lines = append(open.lines, line)
		case strings.HasPrefix(line, "#"):
			heading = strings.TrimLeft(line, "# ")
		}
	}
	return blocks
}

func (b fencedBlock) needsTest() bool {
	if len(b.lines) == 0 || strings.HasPrefix(b.lines[0], "# example") {
		return false
	}
	return b.language == "sh" || shellCommand.MatchString(b.lines[0])
}

// namedWithPages returns, for each page below docs/, the strings of those files of the suites and of make life that name it.
func namedWithPages(t *tree) map[string][]string {
	named := map[string][]string{}
	for _, f := range t.source {
		if types := f.test && within(f.dir, "jepsen/suites") || f.dir == "jepsen/availability"; !types {
			continue
		}
		var texts []string
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
				texts = append(texts, strings.Trim(literal.Value, "\"`"))
			}
			return true
		})
		for _, text := range texts {
			page, _, _ := strings.Cut(strings.TrimPrefix(text, "../../../docs/"), "#")
			if path.Ext(page) == ".md" {
				named[page] = append(named[page], texts...)
			}
		}
	}
	return named
}

// untypedCommands wants each command block of a guide to be an example, or a suite's file to name its page and heading.
// The tests of the way by hand notice an untyped block while they run.
func untypedCommands(t *tree) (bad []string) {
	named := namedWithPages(t)
	for _, name := range t.files {
		page, ok := strings.CutPrefix(name, "docs/")
		if !ok || path.Ext(page) != ".md" || slices.Contains([]string{"by-hand", "internals", "reference"}, path.Dir(page)) || page == quickStart {
			continue
		}
		text, err := fs.ReadFile(t.fsys, name)
		if err != nil {
			return []string{err.Error()}
		}
		for _, b := range fencedBlocks(string(text)) {
			typed := b.language == "sh" && slices.Contains(named[page], b.heading)
			if b.needsTest() && !typed {
				bad = append(bad, fmt.Sprintf("%s:%d: no test types this sh block of %q: let one, or begin it with \"# example\"", name, b.line, b.heading))
			}
		}
	}
	return bad
}

func TestGuidesAreTyped(t *testing.T) {
	obey(t, untypedCommands)
	with := func(page, text string) map[string]string {
		return map[string]string{page: text + "zeroctl status\n```\n", "jepsen/suites/hosts/a_test.go": `package a; func f() { y.types("a.md#one", "One") }`}
	}
	canFail(t, untypedCommands, []badCase{
		{name: "typed", files: with("docs/a.md", "## One\n```sh\n# on db1\n")},
		{name: "example", files: with("docs/a.md", "## Two\n```sh\n# example\n")},
		{name: "another heading", files: with("docs/a.md", "## Two\n```sh\n# on db1\n"), want: "docs/a.md:2"},
		{name: "another page", files: with("docs/b.md", "## One\n```sh\n# on db1\n"), want: "docs/b.md:2"},
		{name: "shown as text", files: with("docs/a.md", "## One\n```text\n"), want: "docs/a.md:2"},
	})
}
