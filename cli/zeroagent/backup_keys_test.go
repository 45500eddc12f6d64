package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/crypt"
)

func TestMissingKeyFileCostsOnlyTheDrills(t *testing.T) {
	_, recipient, err := crypt.Generate()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "backup.key")
	var b backupOptions
	flags := b.storage.CommandFlags()
	if err := flags.Parse([]string{"--identity-ref=${file:" + file + "}"}); err != nil {
		t.Fatal(err)
	}
	for _, f := range b.storage.Flags() {
		if list, ok := f.Value.(*[]string); ok {
			*list = []string{recipient}
		}
	}
	if err := b.readKeys(); err != nil || b.keyless == nil || string(b.keys.Recipients()) != recipient {
		t.Errorf("a missing file: %v, %v, %v", err, b.keyless, b.keys)
	}
	if err := os.WriteFile(file, []byte("no key"), 0o600); err != nil {
		t.Fatal(err)
	}
	if b.readKeys() == nil {
		t.Error("a file without a key is accepted")
	}
}
