package apparmor

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const (
	localFile  = "etc/apparmor.d/local/usr.sbin.mysqld"
	loadedFile = "sys/kernel/security/apparmor/profiles"
	parserFile = "sbin/apparmor_parser"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (h Host) write(t *testing.T, name, text string) {
	path := filepath.Join(string(h), name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(text), 0o755))
}

func (h Host) has(t *testing.T, name, want string) {
	t.Helper()
	got, err := os.ReadFile(filepath.Join(string(h), name))
	if err != nil || string(got) != want {
		t.Fatalf("%s has %q, want %q: %v", name, got, want, err)
	}
}

func TestHostWithoutProfileIsLeftAlone(t *testing.T) {
	h := Host(t.TempDir())
	must(t, h.Allow(t.Context()))
	if left, err := os.ReadDir(string(h)); err != nil || len(left)+len(h.Files()) > 0 {
		t.Fatalf("%v, %v, %v", left, h.Files(), err)
	}
}

func TestAdministratorsLinesStay(t *testing.T) {
	h := Host(t.TempDir())
	h.write(t, "etc/apparmor.d/usr.sbin.mysqld", "")
	must(t, h.Allow(t.Context()))
	h.has(t, localFile, rules)

	h.write(t, localFile, "/data/ r,\n# BEGIN zero: earlier\n/old r,\n# END zero\n/data/** rwk,")
	const theirs = "/data/ r,\n/data/** rwk,"
	for range 2 {
		must(t, h.Allow(t.Context()))
		h.has(t, localFile, rules+theirs)
	}
	must(t, h.Revoke(t.Context()))
	h.has(t, localFile, theirs)
}

func TestOnlyAnEnforcedProfileIsReloaded(t *testing.T) {
	h := Host(t.TempDir())
	h.write(t, "etc/apparmor.d/usr.sbin.mysqld", "")
	h.write(t, parserFile, "#!/bin/sh\necho \"bad line in $4\"; exit 1\n")
	for _, loaded := range []string{"", "/usr/sbin/mysqld (complain)\n", "/opt/usr/sbin/mysqld (enforce)\n"} {
		h.write(t, loadedFile, loaded)
		must(t, h.Allow(t.Context()))
	}
	h.write(t, loadedFile, "/usr/sbin/mysqld (enforce)\n")
	if err := h.Allow(t.Context()); err == nil || !strings.Contains(err.Error(), "bad line in "+h.path("usr.sbin.mysqld")) {
		t.Fatalf("got %v", err)
	}
}
