package backups

import (
	"context"
	"database/sql"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

// writableByRules matches the paths that zero's AppArmor rules let a server write and lock.
func writableByRules(t *testing.T) *regexp.Regexp {
	rules, err := os.ReadFile("../../../cli/internal/apparmor/rules")
	must(t, err)
	glob := strings.NewReplacer(".", `\.`, "**", ".*", "*", "[^/]*", "{", "(", ",", "|", "}", ")")
	var patterns []string
	for line := range strings.Lines(string(rules)) {
		if path, writes := strings.CutSuffix(line, " rwk,\n"); writes {
			patterns = append(patterns, glob.Replace(path))
		}
	}
	return regexp.MustCompile("^(" + strings.Join(patterns, "|") + ")$")
}

// A test cannot load a profile, so this one asks the servers of a backup and a restore where they write.
func TestMySQLWorksWithinAppArmorRules(t *testing.T) {
	fleet.Variant(t, "TestMySQLBackups")
	l := newLoneMySQL(t, 1, true)
	l.background(l.binlogs.Run)
	l.background(l.backups.Run)
	l.sql("SET GLOBAL read_only=0", "CREATE DATABASE app")
	must(t, l.backups.Start("backup"))
	l.until("backup", api.TaskDone)
	l.secure()
	var data, pid, script string
	_, err := restore.Request{Archive: l.archive}.Inspect(t.Context(), l.dir, func(ctx context.Context, conn *sql.Conn) error {
		return conn.QueryRowContext(ctx, "SELECT @@datadir, @@pid_file, @@init_file").Scan(&data, &pid, &script)
	})
	must(t, err)
	writable := writableByRules(t)
	copied := l.value("SELECT destination FROM performance_schema.clone_status")
	for _, path := range []string{copied, data, pid, script, l.server.DataDir() + mariabackup.WorkDir + "/new"} {
		must(t, expect(writable.MatchString(path), "the rules forbid %s", path))
	}
	must(t, expect(!writable.MatchString(l.dir+"/storage/file"), "the rules permit the backup storage"))
}
