package replication

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
)

func TestRewindRelayLogInfo(t *testing.T) {
	for left, want := range map[string]string{ // empty: the file is removed
		"": "",
		"5\n./relay.000002\n900\nbinlog.000001\n700\n0\n":    "",
		"5\n./relay.000002\n900\nbinlog.000001\n700\n3600\n": "5\n./relay.000003\n4\nbinlog.000001\n700\n3600\n",
		"6\n./relay.000002\n900\nbinlog.000001\n700\n3600\n": "6\n./relay.000003\n4\nbinlog.000001\n700\n3600\n",
	} {
		dir := t.TempDir()
		m, path := rolestate.Memory{DataDir: dir, Host: rolestate.Host{RelayLog: filepath.Join(dir, "relay")}}, filepath.Join(dir, "relay-log.info")
		err := errors.Join(os.WriteFile(path, []byte(left), 0o600),
			os.WriteFile(m.Host.RelayLog+".index", []byte("./relay.000003\n./relay.000004\n"), 0o600), RewindRelayLogInfo(m))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(path); string(got) != want || errors.Is(err, os.ErrNotExist) != (want == "") {
			t.Errorf("%q became %q (%v), want %q", left, got, err, want)
		}
	}
}

// R36: a synced relay log counts only if the server finds it.
func TestSyncedRelayLogMustBeFound(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "relay.000003"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]bool{"": true, "relay.000002": true, "relay.000003": false} {
		s := mysql.State{Reachable: true, DataDir: dir, SyncRelayLog: 1, Replication: &mysql.Replication{RelayFile: file, IORunning: "No", SQLRunning: "No"}}
		if h := noteRelayLog(rolestate.Host{Crashed: true}, s); h.Dropped != want {
			t.Errorf("the server reads %q, and the agent notes %+v", file, h)
		}
	}
}
