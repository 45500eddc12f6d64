package jepsen

import (
	"fmt"
	"io/fs"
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
