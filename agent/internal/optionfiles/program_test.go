package optionfiles

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestTheProgramJudgesTheFiles(t *testing.T) {
	simnet.RealTime(t, "MariaDB's program")
	testkit.NeedMaria(t)
	programJudges(t, testkit.MariaDB(), mysql.MariaDB, "innodb_redo_log_capacity")
}

func TestMySQLProgramJudgesTheFiles(t *testing.T) {
	simnet.RealTime(t, "MySQL's program")
	testkit.NeedMySQL(t)
	programJudges(t, testkit.MySQL(), mysql.MySQL, "query_cache_size")
}

func programJudges(t *testing.T, programs testkit.Programs, flavor mysql.Flavor, foreign string) {
	path, err := testkit.LookProgram(programs.Server[0])
	if err != nil {
		t.Fatal(err)
	}
	const usual = "--server_id=7 --log_bin=b --relay_log=r --plugin_load_add=absent --server_audit_logging=ON --init_connect=SET a=1 --loose_innodb_gone=1 "
	check := &Check{Program: new(Program)}
	for option, want := range map[string]string{"": "", "--innodb_buffer_pool_size=1.5G": "innodb_buffer_pool_size", "--" + foreign + "=2G": foreign} {
		wrong, err := check.fatal(t.Context(), Start{Program: path, Options: strings.Fields(usual + option)}, flavor)
		if got := strings.Join(wrong, ""); err != nil || (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, %v, want %q", option, got, err, want)
		}
	}
}
