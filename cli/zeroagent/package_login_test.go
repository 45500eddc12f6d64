package main

import (
	"errors"
	"os"
	"testing"
)

func TestPackagePassword(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := errors.Join(os.WriteFile("own", nil, 0o600), os.WriteFile("other", nil, 0o600), os.Symlink("own", "link")); err != nil {
		t.Fatal(err)
	}
	for login, want := range map[string]string{
		"user = debian-sys-maint\nsocket = link":    "drawn",
		"user = debian-sys-maint\nsocket = other":   "",
		"user = debian-sys-maint\nsocket = stopped": "",
		"user = root\nsocket = own":                 "",
	} {
		unwritten := os.WriteFile("debian.cnf", []byte("[client]\npassword = drawn\n"+login), 0o600)
		got, err := packagePassword("debian.cnf", "own")
		if err := errors.Join(unwritten, err); got != want || err != nil {
			t.Errorf("%q: got %q, want %q: %v", login, got, want, err)
		}
	}
}
