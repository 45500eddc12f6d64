package jepsen

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A link of a Markdown file to a file of the tree, without the part behind #.
var treeLink = regexp.MustCompile(`\]\(([^)#:\s]+)(?:#[^)]*)?\)`)

// brokenLinks are links in README, docs and the packages' pages that lead nowhere.
func brokenLinks(t *tree) []string {
	var bad []string
	err := fs.WalkDir(t.fsys, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if e.IsDir() && (slices.Contains(notSource, name) || e.Name() == "node_modules") {
			return fs.SkipDir
		}
		if path.Ext(name) != ".md" {
			return nil
		}
		text, err := fs.ReadFile(t.fsys, name)
		if err != nil {
			return err
		}
		for n, line := range strings.Split(string(text), "\n") {
			for _, link := range treeLink.FindAllStringSubmatch(line, -1) {
				if _, err := fs.Stat(t.fsys, path.Join(path.Dir(name), link[1])); err != nil {
					bad = append(bad, fmt.Sprintf("%s:%d: nothing is at %s", name, n+1, link[1]))
				}
			}
		}
		return nil
	})
	if err != nil {
		bad = append(bad, err.Error())
	}
	return bad
}

func TestLinksLeadSomewhere(t *testing.T) { obey(t, brokenLinks) }

func TestLinksLeadSomewhereCanFail(t *testing.T) {
	canFail(t, brokenLinks, []badCase{
		{name: "good", files: map[string]string{"README.md": "[a](docs/a.md) [b](docs/a.md#top) [c](https://example.org/x) [d](#here)", "docs/a.md": "[up](../README.md)"}},
		{name: "gone", files: map[string]string{"README.md": "x\n[a](docs/b.md)\n"}, want: "README.md:2: nothing is at docs/b.md"},
		{name: "seen from its own folder", files: map[string]string{"README.md": "", "docs/a.md": "[a](README.md)"}, want: "docs/a.md:1"},
	})
}
