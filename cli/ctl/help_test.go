package ctl

import (
	"regexp"
	"strings"
	"testing"
)

// explains fails unless the command has a help of its own.
func explains(t *testing.T, command string) {
	t.Helper()
	got := run{}.do(append(strings.Fields(command), "--help")...)
	if got.code != ExitOK || !strings.Contains(got.out, "Usage:\n  zeroctl "+command) {
		t.Errorf("%s is no command: %+v", command, got)
	}
}

func TestHelpFitsOneScreen(t *testing.T) {
	for _, args := range [][]string{{"--help"}, {"-h"}, {"help"}} {
		help := run{}.do(args...).out
		if strings.Count(help, "\n") > 23 || regexp.MustCompile(`.{81}`).MatchString(help) || !strings.Contains(help, "zeroctl help all") {
			t.Errorf("%v: want at most 23 lines of 80 columns, and the way to the rest:\n%s", args, help)
		}
	}
	for line := range strings.Lines(shortHelp) {
		if columns := strings.Split(line, "  "); columns[0] == "" {
			explains(t, columns[1])
		}
	}
}

func TestReplacedCommandsAreHiddenAndWork(t *testing.T) {
	lists, hidden, _ := strings.Cut(run{}.do("help", "all").out, "still work:")
	for _, r := range replaced {
		explains(t, r.command)
		list, name := lists, r.command
		if parent, last, ok := strings.Cut(r.command, " "); ok {
			list, name = run{}.do(parent, "--help").out, last
		}
		if strings.Contains(list, "\n  "+name+" ") || !strings.Contains(hidden, r.command) {
			t.Errorf("want %s only at the end of help all:\n%s%s", r.command, list, hidden)
		}
	}
}
