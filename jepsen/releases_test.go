package jepsen

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"testing"
)

// versionsWithoutHighlights checks that each version of the changelog has one to ten lines before its first subheading.
func versionsWithoutHighlights(t *tree) (bad []string) {
	text, err := fs.ReadFile(t.fsys, "CHANGELOG.md")
	if err != nil {
		return []string{err.Error()}
	}
	for _, version := range strings.Split(string(text), "\n## ")[1:] {
		opening, _, _ := strings.Cut(version, "\n### ")
		lines := strings.FieldsFunc(opening, func(r rune) bool { return r == '\n' })
		if n := len(lines) - 1; n < 1 || n > 10 {
			bad = append(bad, fmt.Sprintf("CHANGELOG.md: %s opens with %d lines, want 1 to 10", lines[0], n))
		}
	}
	return bad
}

func TestVersionsOpenWithHighlights(t *testing.T) {
	obey(t, versionsWithoutHighlights)
	with := func(lines int) map[string]string {
		return map[string]string{"CHANGELOG.md": "# Changelog\n\n## 0.1\n\n" + strings.Repeat("- a\n", lines) + "\n### Fixes\n\n- b\n"}
	}
	canFail(t, versionsWithoutHighlights, []badCase{
		{name: "good", files: with(10)},
		{name: "none", files: with(0), want: "0 lines"},
		{name: "too many", files: with(11), want: "11 lines"},
	})
}

const (
	// upgradeMark is in the comment of code that only the rolling upgrade from markedRelease needs.
	upgradeMark   = "until " + "NEXT"
	markedRelease = "446beafc"
	releasesFile  = "jepsen/release/commits.txt"
)

// outdatedMarks finds the code for a release that is no longer the last one.
func outdatedMarks(t *tree) (bad []string) {
	text, err := fs.ReadFile(t.fsys, releasesFile)
	if err != nil {
		return []string{err.Error()}
	}
	commits := strings.Fields(string(text))
	if len(commits) > 0 && strings.HasPrefix(commits[len(commits)-1], markedRelease) {
		return nil
	}
	for _, p := range t.files {
		if kind := path.Ext(p); kind == ".md" || !slices.Contains(written, kind) {
			continue
		}
		text, err := fs.ReadFile(t.fsys, p)
		if err != nil {
			return []string{err.Error()}
		}
		for i, line := range strings.Split(string(text), "\n") {
			if strings.Contains(line, upgradeMark) {
				bad = append(bad, fmt.Sprintf("%s:%d: only an upgrade from %s needs this, and a later release is named: delete it", p, i+1, markedRelease))
			}
		}
	}
	if len(bad) == 0 {
		return []string{"no code for " + markedRelease + " is left: set markedRelease to the last commit of " + releasesFile}
	}
	return bad
}

func TestMarksEndWithTheNextRelease(t *testing.T) {
	obey(t, outdatedMarks)
	const last, later = "a77332a7\n" + markedRelease + "\n", markedRelease + "\n0123abcd\n"
	const marked = "package a\n\nvar knows = true // " + upgradeMark + "\n"
	canFail(t, outdatedMarks, []badCase{
		{name: "before the next release", files: map[string]string{releasesFile: last, "a/a.go": marked}},
		{name: "after it", files: map[string]string{releasesFile: later, "a/a.go": marked, "a/DESIGN.md": upgradeMark}, want: "a/a.go:3: only an upgrade"},
		{name: "in a script", files: map[string]string{releasesFile: later, "a.sh": "# " + upgradeMark}, want: "a.sh:1:"},
		{name: "all are deleted", files: map[string]string{releasesFile: later}, want: "set markedRelease"},
	})
}
