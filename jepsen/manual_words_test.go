package jepsen

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
	"testing"
)

// notProse matches what may spell a released name: code, a link's target, an anchor and a comment.
var notProse = regexp.MustCompile("(?s)```.*?```|`[^`\n]*`" + `|\]\([^)]*\)|<a id="[^"]*">|<!--.*?-->`)

func manualWordRule(t *tree) (bad []string) {
	for _, name := range t.files {
		if path.Ext(name) != ".md" || name != "README.md" && !within(name, "docs") {
			continue
		}
		page, err := fs.ReadFile(t.fsys, name)
		if err != nil {
			return append(bad, err.Error())
		}
		prose := notProse.ReplaceAllStringFunc(string(page), func(s string) string { return "_" + strings.Repeat("\n", strings.Count(s, "\n")) })
		for n, line := range strings.Split(prose, "\n") {
			if advice := wrongWord(line); advice != "" {
				bad = append(bad, fmt.Sprintf("%s:%d: %s", name, n+1, advice))
			}
		}
	}
	return bad
}

func TestManualHasTheWordsOfDBAs(t *testing.T) {
	obey(t, manualWordRule)
	page := func(text string) map[string]string { return map[string]string{"docs/a.md": text} }
	canFail(t, manualWordRule, []badCase{
		{name: "prose", files: page("```\nx\n```\nAdd an observer."), want: `docs/a.md:4: write "read replica"`},
		{name: "names", files: page("Give `observers`, as [this](a.md#brake) says.\n```sh\nzeroctl drill now\n```")},
	})
}

// A DBA who knows MHA or RDS searches for these words, and must find the page that answers.
func TestSearchesOfDBAsFindTheirPage(t *testing.T) {
	for search, name := range map[string]string{
		"virtual IP": "proxy/addresses.md", "witness": "start/requirements.md", "read replica": "ha/replicas.md",
		"network partition": "ha/networks.md", "failback": "ha/sites.md", "email": "operate/notifications.md",
		"dead man's switch": "operate/notifications.md", "RDS": "start/migrating.md", "MHA": "start/migrating.md",
		"requirements": "start/requirements.md", "mysqld_exporter": "operate/monitoring.md", "split brain": "guarantees.md",
		"RPO": "guarantees.md", "reader endpoint": "proxy/reader-port.md", "point-in-time": "backup/pitr.md", "maintenance mode": "ha/replicas.md",
	} {
		page, err := fs.ReadFile(house(t).fsys, path.Join("docs", name))
		if err != nil || !strings.Contains(strings.ToLower(string(page)), strings.ToLower(search)) {
			t.Errorf("a search for %q does not find %s (%v)", search, name, err)
		}
	}
}
