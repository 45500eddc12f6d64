package shutdown

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
)

// Only an aborted recovery may make the agent start a server, and a crash must not cost the truncation.
func TestRecoveryAborted(t *testing.T) {
	log, err := os.ReadFile("../../backup/binlog/testdata/kinds.bin")
	if err != nil {
		t.Fatal(err)
	}
	const flags, used, index = 21, "multi-master.info", "bin.index"
	for name, c := range map[string]struct {
		files            []string
		inUse            byte
		aborted, unknown bool
	}{
		"aborted":                        {files: []string{used, index}, inUse: 1, aborted: true},
		"killed":                         {files: []string{used, index, "ibtmp1"}, inUse: 1},
		"killed, with ibtmp1 elsewhere":  {files: []string{used, index, "ddl_recovery.log"}, inUse: 1},
		"shut down":                      {files: []string{used, index}},
		"the data directory was emptied": {files: []string{index}, inUse: 1, unknown: true},
		"no index":                       {files: []string{used}, inUse: 1, unknown: true},
	} {
		dir := t.TempDir()
		log[flags] = c.inUse
		contents := map[string][]byte{"bin.000001": log, index: []byte("./bin.000001\n")}
		for _, file := range append(c.files, "bin.000001") {
			if err := os.WriteFile(filepath.Join(dir, file), contents[file], 0o600); err != nil {
				t.Fatal(err)
			}
		}
		aborted, err := recoveryAborted(rolestate.Memory{DataDir: dir, BinlogIndex: filepath.Join(dir, index)})
		if aborted != c.aborted || (err != nil) != c.unknown {
			t.Errorf("%s: aborted is %v, with the error %v", name, aborted, err)
		}
	}
}
