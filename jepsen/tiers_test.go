package jepsen

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// dryRun returns the commands that make would run for some targets, each as its words.
func dryRun(t *testing.T, targets ...string) (commands [][]string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "make", append([]string{"--dry-run", "--no-print-directory"}, targets...)...)
	// The make that runs this test passes its variables on.
	cmd.Dir, cmd.Env, cmd.Stderr = "..", append(os.Environ(), "MAKEFLAGS=", "PARTS=", "ONLY="), t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v", cmd, err)
	}
	for line := range strings.Lines(string(out)) {
		commands = append(commands, strings.Fields(line))
	}
	return commands
}

// withoutMySQL takes the pattern of the MySQL tests out of a command, and returns nil for the command that runs them.
// The Makefile finds their packages by searching the tree.
func withoutMySQL(words []string) []string {
	line := strings.Join(words, " ")
	if strings.Contains(line, "-run '^TestMySQL'") {
		return nil
	}
	return strings.Fields(strings.NewReplacer("-skip '^TestMySQL'", "", "|^TestMySQL", "").Replace(line))
}

// TestTiersRunEveryPackageOnce also accepts a package that one command's -run and another's -skip divide.
func TestTiersRunEveryPackageOnce(t *testing.T) {
	var parts []string
	for _, script := range dryRun(t, "check", "test", "test-more") {
		parts = append(parts, strings.FieldsFunc(strings.Join(script[slices.Index(script, ".ci/test.sh")+1:], ","), func(r rune) bool { return r == ',' || r == '+' })...)
	}
	whole, picked, skipped := map[string]int{}, map[string][]string{}, map[string][]string{}
	for _, words := range dryRun(t, parts...) {
		if !strings.Contains(strings.Join(words, " "), "/gotestsum --") || slices.Contains(words, "-tags") {
			continue
		}
		if words = withoutMySQL(words); words == nil {
			continue
		}
		run, skip := slices.Index(words, "-run"), slices.Index(words, "-skip")
		for _, word := range words {
			switch dir, ok := strings.CutPrefix(word, "./"); {
			case !ok:
			case skip >= 0:
				skipped[dir] = append(skipped[dir], words[skip+1])
			case run >= 0 && words[run+1] != "''":
				picked[dir] = append(picked[dir], words[run+1])
			default:
				whole[dir]++
			}
		}
	}
	for dir, patterns := range skipped {
		if len(patterns) == 1 && slices.Equal(patterns, picked[dir]) {
			whole[dir]++
		}
	}
	seen := map[string]bool{}
	for _, f := range house(t).source {
		if f.test && !seen[f.dir] && whole[f.dir] != 1 {
			t.Errorf("make check, test and test-more run all tests of %s %d times, want once", f.dir, whole[f.dir])
		}
		seen[f.dir] = seen[f.dir] || f.test
	}
}
