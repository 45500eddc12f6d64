package auth

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPinnedKeepsItsFingerprint(t *testing.T) {
	file := filepath.Join(t.TempDir(), "node.pem")
	first, err := Pinned(file)
	if err != nil {
		t.Fatal(err)
	}
	want := Fingerprint(first.Leaf)
	if again, err := Pinned(file); err != nil || Fingerprint(again.Leaf) != want {
		t.Errorf("the second start has another fingerprint: %v", err)
	}
	if got, err := ParseFingerprint(" SHA256:" + strings.ToUpper(want[:2]+":"+want[2:]) + "\r\n"); got != want {
		t.Errorf("parsed %q, %v", got, err)
	}
	if _, err := ParseFingerprint(want[2:]); err == nil {
		t.Error("a short fingerprint was accepted")
	}
	if err := os.Truncate(file, 100); err != nil {
		t.Fatal(err)
	}
	if _, err := Pinned(file); err == nil {
		t.Error("a damaged file was replaced")
	}
}
