//go:build linux && !portable

package ctl

import (
	"errors"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/crypt"
	backupstore "github.com/zerokeeper/zero/agent/backup/store"
)

func TestAllowPlain(t *testing.T) {
	dir := t.TempDir()
	storage, err := backupstore.Open(backupstore.Config{Location: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer storage.Close()
	for _, group := range []string{"orders", "billing"} {
		if err := storage.Put(t.Context(), group+"/encrypted.json", strings.NewReader("{}")); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []string{"now takes unencrypted uploads", "Nothing was changed"} {
		if got := (run{fake: &fake{}}).do("backup", "allow-plain", "orders", "--storage", dir); got.code != 0 || !strings.Contains(got.out, want) {
			t.Errorf("%+v, want %q", got, want)
		}
	}
	for group, want := range map[string]error{"orders": nil, "billing": crypt.ErrPlainText} {
		if err := (*crypt.Keys)(nil).Admit(t.Context(), storage, group); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", group, err, want)
		}
	}
}
