package main

import "testing"

func TestCrashOf(t *testing.T) {
	for given, want := range map[[3]string]string{
		{"success", "exited", "0"}:      "",
		{"", "", ""}:                    "",
		{"exec-condition", "", ""}:      "",
		{"signal", "", ""}:              "",
		{"exit-code", "", ""}:           "no exit status, after systemd's exit-code",
		{"timeout", "", ""}:             "no exit status, after systemd's timeout",
		{"exit-code", "exited", "1"}:    "exit code 1",
		{"signal", "killed", "KILL"}:    "SIGKILL",
		{"oom-kill", "killed", "KILL"}:  "SIGKILL, out of memory",
		{"core-dump", "dumped", "ABRT"}: "SIGABRT, core dumped",
		{"timeout", "killed", "KILL"}:   "SIGKILL, after systemd's timeout",
	} {
		if got := crashOf(given[0], given[1], given[2]); got != want {
			t.Errorf("%q: %q, want %q", given, got, want)
		}
	}
}
