package jepsen

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var installedPage = regexp.MustCompile(`/usr/share/doc/zero/([\w/-]+\.md)`)

// The packaged manual has every file of docs/ and every page that a unit or script names, and its links work without a checkout.
func TestPackagedManual(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "manual")
	if out, err := exec.CommandContext(t.Context(), "../.ci/manual.sh", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	packaged := os.DirFS(dir)
	for _, problem := range brokenLinks(&tree{fsys: packaged}) {
		t.Error(problem)
	}
	need := func(page, by string) {
		if _, err := fs.Stat(packaged, page); err != nil {
			t.Errorf("%s: %v", by, err)
		}
	}
	for _, name := range house(t).files {
		if page, ok := strings.CutPrefix(name, "docs/"); ok {
			need(page, name)
		}
		if !within(name, "cli/deploy") {
			continue
		}
		text, err := fs.ReadFile(house(t).fsys, name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range installedPage.FindAllStringSubmatch(string(text), -1) {
			need(m[1], name)
		}
	}
}
