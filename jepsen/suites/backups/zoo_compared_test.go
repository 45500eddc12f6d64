package backups

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func (z *zoo) compared() (v api.Verification) {
	z.Helper()
	result := z.accepted("group", "verify", group, "--unthrottled", "-o", "json")
	z.must(expect(json.Unmarshal([]byte(result.Stdout), &v) == nil && v.Run != nil, "%+v", result))
	return v
}

// TestZooCompared adds the account to a running group, and compares the zoo under writes and DDL. Then a replica gets a further row in
// every table.
func TestZooCompared(t *testing.T) {
	onlyLong(t)
	z := newZoo(t, 1)
	for i := range z.dbs { // as in a group that was installed without strict accounts
		accounts := z.value(i, "SELECT GROUP_CONCAT(QUOTE(User), '@', QUOTE(Host)) FROM mysql.global_priv WHERE User = 'zero_verify'")
		z.sql(i, "SET sql_log_bin = 0", "DROP USER "+accounts)
	}
	z.await(func() error {
		result := z.zeroctl("group", "verify", group)
		return expect(result.Code != 0 && strings.Contains(result.Stdout+result.Stderr, "zeroagent init --print-sql --only-verify-account"), "%+v", result)
	})
	bin, err := z.fleet.BinDir(t.Context())
	z.must(err)
	printSQL := exec.CommandContext(t.Context(), filepath.Join(bin, "zeroagent"), "init", "--print-sql", "--only-verify-account",
		"--password-ref", "${env:AGENT}", "--replication-password-ref", "${env:REPLICATION}")
	printSQL.Env = []string{"AGENT=" + z.agentAccount.Password, "REPLICATION=" + z.replicationAccount.Password}
	script, err := printSQL.Output()
	z.must(err)
	for i := range z.dbs {
		z.sql(i, strings.Split(strings.TrimSpace(string(script)), ";\n")...)
	}
	z.sql(0, afterBackup...)
	stop := z.write()
	defer stop()
	for range 3 {
		v := z.compared()
		z.must(expect(v.Summary.Result == api.VerifyEqual && v.Run.Tables > len(z.tables), "%+v %+v", v, v.Run))
	}
	var want, got []string
	for _, table := range append(slices.Clone(z.tables), inZoo("csv"), inZoo("archive")) {
		row := " SET n = 0, body = 'drift'"
		if slices.Contains(z.tables, table) {
			row += ", id = -1"
		}
		z.sql(1, "SET sql_log_bin = 0", "INSERT INTO "+table+row)
		want = append(want, strings.ToLower(table))
	}
	v := z.compared()
	for _, d := range v.Differences {
		z.must(expect(slices.Equal(d.Drifted, []string{z.dbs[1].Addr()}), "%+v", d))
		got = append(got, inZoo(strings.TrimPrefix(d.Table, "zoo.")))
	}
	slices.Sort(want)
	slices.Sort(got)
	z.must(expect(fmt.Sprint(slices.Compact(got)) == fmt.Sprint(want), "got %v, want %v: %+v", got, want, v.Run))
	t.Logf("%d tables, beside %d writes", v.Run.Tables, z.writes.Load())
}
