package ctl

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/files"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// sendSnapshot is the keeper that sends it.
func sendSnapshot(saved api.SnapshotSaved, data string) handler {
	return func([]byte) (any, error) {
		head, err := json.Marshal(saved)
		return [][]byte{head, []byte(data[:len(data)/2]), []byte(data[len(data)/2:])}, err
	}
}

// snapshotOf is a real snapshot, and what the keeper says of it.
func snapshotOf(t *testing.T) (string, api.SnapshotSaved) {
	t.Helper()
	var buf bytes.Buffer
	state := fsm.New().State()
	if _, err := state.WriteTo(&buf); err != nil {
		t.Fatal(err)
	}
	hash := state.Hash()
	return buf.String(), api.SnapshotSaved{Index: state.Index(), Hash: hex.EncodeToString(hash[:])}
}

// TestSnapshotIsVerified: what the keeper said of it must be so.
func TestSnapshotIsVerified(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(saved *api.SnapshotSaved, data []byte) []byte
		say    string
	}{
		{"hash", func(s *api.SnapshotSaved, data []byte) []byte { s.Hash = "aa"; return data }, "not what the keeper said"},
		{"index", func(s *api.SnapshotSaved, data []byte) []byte { s.Index++; return data }, "not what the keeper said"},
		{"damaged", func(_ *api.SnapshotSaved, data []byte) []byte { data[len(data)-1] ^= 1; return data }, "cannot read it"},
		{"cut", func(_ *api.SnapshotSaved, data []byte) []byte { return data[:5] }, "cannot read it"},
	} {
		t.Run(test.name, func(t *testing.T) {
			state, saved := snapshotOf(t)
			data := test.change(&saved, []byte(state))
			f := healthy()
			f.handlers[api.SnapshotSave] = sendSnapshot(saved, string(data))
			got := run{fake: f}.do("snapshot", "save", filepath.Join(t.TempDir(), "s"))
			if got.code != ExitUnhealthy || !strings.Contains(got.err, test.say) {
				t.Errorf("exit %d: %s", got.code, got.err)
			}
		})
	}
}

func TestSnapshotSave(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "zero.snap")
	state, saved := snapshotOf(t)
	first := healthy()
	first.handlers[api.SnapshotSave] = sendSnapshot(saved, state)
	got := run{fake: first}.do("snapshot", "save", path)
	if got.code != 0 || !strings.Contains(got.out, "state hash  "+saved.Hash) {
		t.Errorf("exit %d: %s%s", got.code, got.out, got.err)
	}
	holds := func(want string) {
		t.Helper()
		data, err := os.ReadFile(path)
		if err != nil || string(data) != want {
			t.Errorf("the file holds %q, %v; want %q", data, err, want)
		}
		entries, err := os.ReadDir(dir)
		if err != nil || len(entries) != 1 {
			t.Errorf("%d files are left, %v", len(entries), err)
		}
	}
	holds(state)
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
	newer := healthy()
	newer.handlers[api.SnapshotSave] = sendSnapshot(api.SnapshotSaved{Index: 121}, "newer")
	if got := (run{fake: newer}).do("snapshot", "save", path); got.code != ExitBadInput || !strings.Contains(got.err, "--force") {
		t.Errorf("overwritten: exit %d: %s", got.code, got.err)
	}
	holds(state)
	if len(newer.calls) != 0 {
		t.Error("the keepers were asked for a snapshot that has no place")
	}
	if got := (run{fake: newer}).do("snapshot", "save", path, "--force"); got.code != ExitUnhealthy || !strings.Contains(got.err, "cannot read it") {
		t.Errorf("a snapshot of another version, with --force: exit %d: %s", got.code, got.err)
	}
	holds("newer")
	newer.handlers[api.SnapshotSave] = sendSnapshot(api.SnapshotSaved{Index: 122}, "")
	if got := (run{fake: newer}).do("snapshot", "save", path, "--force"); got.code != ExitFailed {
		t.Errorf("an empty snapshot: exit %d: %s", got.code, got.err)
	}
	holds("newer")
	if got := (run{fake: healthy()}).do("snapshot", "save", filepath.Join(dir, "no", "such")); got.code != ExitFailed || !strings.Contains(got.err, "no such file") {
		t.Errorf("no directory: exit %d: %s", got.code, got.err)
	}
}

// TestSaveFileDoesNotOverwrite: also what came after the first look.
func TestSaveFileDoesNotOverwrite(t *testing.T) {
	path := filepath.Join(t.TempDir(), "taken")
	if err := os.WriteFile(path, []byte("theirs"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := files.Save(path, []byte("ours"), false); exit.Of(err) != ExitBadInput {
		t.Errorf("got %v", err)
	}
	if data, err := os.ReadFile(path); err != nil || string(data) != "theirs" {
		t.Errorf("the file holds %q, %v", data, err)
	}
}
