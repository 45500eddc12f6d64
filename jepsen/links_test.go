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

var (
	// treeLink is a link of a Markdown file into the tree: the file, and the part behind #. Either may be empty.
	treeLink  = regexp.MustCompile(`\]\(([^)#:\s]*)(?:#([^)]*))?\)`)
	codeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	heading   = regexp.MustCompile(`(?m)^#+ (.+)$`)
	notAnchor = regexp.MustCompile(`[^\pL\pN_ -]`)
)

// hasAnchor reports whether a heading or an HTML element of the page has that anchor.
func hasAnchor(page []byte, anchor string) bool {
	if strings.Contains(string(page), `<a id="`+anchor+`">`) {
		return true
	}
	return slices.ContainsFunc(heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(string(page), ""), -1), func(m []string) bool {
		return strings.ReplaceAll(notAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor
	})
}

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
				target := name
				if link[1] != "" {
					target = path.Join(path.Dir(name), link[1])
				}
				if _, err := fs.Stat(t.fsys, target); err != nil {
					bad = append(bad, fmt.Sprintf("%s:%d: nothing is at %s", name, n+1, link[1]))
					continue
				}
				if link[2] == "" || path.Ext(target) != ".md" {
					continue
				}
				page, err := fs.ReadFile(t.fsys, target)
				if err != nil {
					return err
				}
				if !hasAnchor(page, link[2]) {
					bad = append(bad, fmt.Sprintf("%s:%d: %s has no heading for #%s", name, n+1, target, link[2]))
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
		{name: "good", files: map[string]string{"README.md": "# Here\n[a](docs/a.md) [b](docs/a.md#a-keepers-disk) [c](https://example.org/x) [d](#here)",
			"docs/a.md": "## A keeper's `disk`\n[up](../README.md)"}},
		{name: "heading gone", files: map[string]string{"README.md": "[a](a.md#top)", "a.md": "# Bottom\n"}, want: "a.md has no heading for #top"},
		{name: "a comment is no heading", files: map[string]string{"README.md": "[a](#top)\n```sh\n# top\n```\n"}, want: "no heading for #top"},
		{name: "gone", files: map[string]string{"README.md": "x\n[a](docs/b.md)\n"}, want: "README.md:2: nothing is at docs/b.md"},
		{name: "seen from its own folder", files: map[string]string{"README.md": "", "docs/a.md": "[a](README.md)"}, want: "docs/a.md:1"},
	})
}
