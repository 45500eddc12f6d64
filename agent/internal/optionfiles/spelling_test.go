package optionfiles

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestMisspeltOptions(t *testing.T) {
	simnet.RealTime(t, "MariaDB's program")
	testkit.NeedMaria(t)
	path, err := exec.LookPath(testkit.MariaDB().Server[0])
	if err != nil {
		t.Fatal(err)
	}
	known, err := new(Program).Read(t.Context(), path, nil)
	if err != nil {
		t.Fatal(err)
	}
	options := strings.Fields(`--innodb-buffer-pool-size=1G --innodb_bufer_pool_size=1G --loose-innodb_bufer_pool_size=1G --max_connection=9
		--skip-name-resolve --skip-external-locking --server_audit_logging=ON --provider_bzip2=force_plus_permanent`)
	want := []string{"fail on the unknown option innodb_bufer_pool_size (write innodb_buffer_pool_size)"}
	if got := misspelt(options, known.names, mysql.MariaDB); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
