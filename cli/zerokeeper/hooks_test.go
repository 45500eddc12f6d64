package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

const goodHooks = `hooks:
  - name: pager
    on: [switch/before, switch/after, switch/failure]
    url: https://pager.example.net/hook?token=hush
    secret: ${env:ZERO_TEST_HOOK_SECRET}
  - name: vip
    on: [promoting/after]
    program: [/usr/local/sbin/move-vip, --group, orders]
    timeout: 10s
  - name: freeze
    on: [switch/before]
    program: [/usr/local/sbin/may-switch]
    veto: true
`

func TestLoadHooks(t *testing.T) {
	t.Setenv("ZERO_TEST_HOOK_SECRET", "s3cret")
	write := func(content string, mode os.FileMode) string {
		path := filepath.Join(t.TempDir(), "hooks.yaml")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
		return path
	}
	specs, err := loadHooks(write(goodHooks, 0o640), false)
	if err != nil || len(specs) != 3 || specs[1].Timeout != 10*time.Second || !specs[2].Veto || len(specs[0].On) != 3 || specs[1].Program[2] != "orders" {
		t.Fatalf("%+v, %v", specs, err)
	}
	if secret, err := specs[0].Secret(); err != nil || secret != "s3cret" {
		t.Errorf("secret %q, %v", secret, err)
	}
	if specs, err := loadHooks("", false); err != nil || specs != nil {
		t.Errorf("no file: %v, %v", specs, err)
	}
	for _, test := range []struct {
		name, content string
		mode          os.FileMode
		says          string
	}{
		{"others may write it", goodHooks, 0o602, "others may write"},
		{"the group may write it", goodHooks, 0o660, "others may write"},
		{"empty", "", 0o600, "no hooks"},
		{"two documents", goodHooks + "---\n" + goodHooks, 0o600, "second document"},
		{"an empty document between two", goodHooks + "---\n---\n" + goodHooks, 0o600, "second document"},
		{"unknown key", strings.Replace(goodHooks, "timeout", "time_out", 1), 0o600, "time_out"},
		{"no YAML", "hooks: [", 0o600, ""},
		{"a literal secret", strings.Replace(goodHooks, "${env:ZERO_TEST_HOOK_SECRET}", "s3cret", 1), 0o600, "literal"},
		{"no such secret", strings.Replace(goodHooks, "HOOK_SECRET", "OTHER", 1), 0o600, "secret"},
		{"timeout", strings.Replace(goodHooks, "10s", "10h", 1), 0o600, "at most 30s"},
		{"timeout 0", strings.Replace(goodHooks, "10s", "0s", 1), 0o600, "want a duration"},
		{"event", strings.Replace(goodHooks, "promoting/after", "promoting/during", 1), 0o600, "promoting/during"},
		{"veto too late", strings.Replace(goodHooks, "[switch/before]", "[switch/after]", 1), 0o600, "veto needs"},
		{"twice", strings.Replace(goodHooks, "freeze", "vip", 1), 0o600, "twice"},
		{"veto", strings.Replace(goodHooks, "veto: true", "veto: perhaps", 1), 0o600, "hook freeze: veto: want true or false"},
		{"a command line", strings.Replace(goodHooks, "[/usr/local/sbin/may-switch]", "/bin/echo -n", 1), 0o600, "with arguments is a list"},
		{"a mapping as argument", strings.Replace(goodHooks, "orders", "a: b", 1), 0o600, "may need quotes"},
		{"no-break space", strings.Replace(goodHooks, "veto: ", "veto:\u00a0", 1), 0o600, "line 13:10 has a no-break space"},
		{"UTF-16", "\xff\xfeh\x00o\x00", 0o600, "save the file as UTF-8"},
		{"too large", goodHooks + strings.Repeat("#\n", maxHooksFile), 0o600, "larger than"},
	} {
		_, err := loadHooks(write(test.content, test.mode), false)
		if err == nil || !strings.Contains(err.Error(), test.says) {
			t.Errorf("%s: %v, want %q", test.name, err, test.says)
		}
		if err != nil && (strings.Contains(err.Error(), "hush") || strings.Contains(err.Error(), "s3cret")) {
			t.Errorf("%s: a secret is in the error: %v", test.name, err)
		}
	}
	if _, err := loadHooks(filepath.Join(t.TempDir(), "none"), false); err == nil {
		t.Error("a file that is not there")
	}
}

func TestHooksAsPeopleSaveThem(t *testing.T) {
	const hooks = "hooks:\n  - name: a # first\n    on: &on [switch/before]\n    program: [/bin/true]\n  - {name: b, on: *on, program: [/bin/true]}\n"
	for _, head := range []string{"", "\ufeff", "---\n# generated\n---\n", "%YAML 1.2\n---\n"} {
		if specs, err := parseHooks([]byte(head+hooks+"---\n"), false); err != nil || len(specs) != 2 || len(specs[1].On) != 1 {
			t.Errorf("%q: %+v, %v", head, specs, err)
		}
	}
}

func TestHookArgumentsArriveAsWritten(t *testing.T) {
	args := []string{"/bin/echo", "0100", "1.10", "0x1F", "1_000", "+1", "1e3", "-0", "True", "no", "null", "~", ".inf", ".NaN", "2026-01-02", "12:30", "a\tb", "1\t2", "18446744073709551616"}
	for _, program := range []string{"[" + strings.Join(args, ", ") + "]", "\n      - " + strings.Join(args, "\n      - ")} {
		specs, err := parseHooks([]byte("hooks:\n  - name: 007\n    on: [switch/after]\n    timeout:\n    program: "+program+"\n"), false)
		if err != nil || specs[0].Name != "007" || !slices.Equal(specs[0].Program, args) {
			t.Errorf("%s: %+v, %v", program, specs, err)
		}
	}
	const shared = `hooks:
  - name: a
    <<: &shared {on: [switch/after], program: [/bin/echo, &mode 0644, *mode, !!str 010, !!int 020, "a, b", ' ']}
  - name: b
    <<: *shared
`
	specs, err := parseHooks([]byte(shared), false)
	if err != nil || !slices.Equal(specs[1].Program, []string{"/bin/echo", "0644", "0644", "010", "020", "a, b", " "}) {
		t.Errorf("%+v, %v", specs, err)
	}
}

func TestHookSpellings(t *testing.T) {
	const hooks = `hooks:
  - name: there
    on: switch/before, switch/after
    program: /bin/true
    veto: yes
    timeout: 010
  - {name: absent, on: switch/after, program: ["/bin/echo -n", "a\_b"]}
`
	specs, err := parseHooks([]byte(hooks), false)
	if err != nil {
		t.Fatal(err)
	}
	if s := specs[0]; !slices.Equal(s.On, []string{"switch/before", "switch/after"}) || !slices.Equal(s.Program, []string{"/bin/true"}) || !s.Veto || s.Timeout != 10*time.Second {
		t.Errorf("%+v", s)
	}
	var log strings.Builder
	warnOfPrograms(hclog.New(&hclog.LoggerOptions{Output: &log}), specs)
	if strings.Count(log.String(), "hook=absent") != 2 || !strings.Contains(log.String(), "no-break space") || strings.Contains(log.String(), "hook=there") {
		t.Errorf("logged %s", &log)
	}
}
