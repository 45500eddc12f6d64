package backups

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

const secretRow = "a row that the site encrypts"

func archiveKeys(t *testing.T) *crypt.Keys {
	identity, recipient, err := crypt.Generate()
	must(t, err)
	keys, err := crypt.New([]string{recipient})
	must(t, err)
	keys, err = keys.With(identity)
	must(t, err)
	return keys
}

// nowhere fails if a file below dir has one of the texts.
func nowhere(t *testing.T, dir string, texts ...string) {
	t.Helper()
	must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			var content []byte
			content, err = os.ReadFile(path)
			for _, text := range texts {
				if bytes.Contains(content, []byte(text)) {
					t.Errorf("%s has %q", path, text)
				}
			}
		}
		if errors.Is(err, fs.ErrNotExist) { // the agent merges segments meanwhile
			return nil
		}
		return err
	}))
}

// refusesPlainText checks that an agent without recipients uploads nothing of an encrypted binary log.
func (l *lone) refusesPlainText() {
	l.Helper()
	defer l.background(l.binlogs.Run)()
	_, _, err := l.binlogs.SecureSet(l.Context(), gtid.Set{})
	must(l.T, expect(errors.Is(err, crypt.ErrPlainText), "an archive in plain text: %v", err))
	segments, err := l.archive.Segments(l.Context())
	must(l.T, expect(len(segments) == 0 && err == nil, "segments: %v, %v", segments, err))
}

// restores reads one value from a restore to the end of the archive.
func (l *lone) restores(query, want string, options ...string) restore.Report {
	l.Helper()
	var got string
	report, err := restore.Request{Archive: l.archive, Options: options}.Inspect(l.Context(), l.dir, func(ctx context.Context, conn *sql.Conn) error {
		return conn.QueryRowContext(ctx, query).Scan(&got)
	})
	must(l.T, expect(err == nil && got == want && report.Position == l.position(), "got %q, want %q: %+v, %v", got, want, report, err))
	return report
}

func TestEncryptedBinlogs(t *testing.T) {
	fleet.Variant(t, "TestMySQLEncryptionAtRest")
	t.Parallel()
	fleet.Reserve(t, fleet.Light)
	testkit.Need(t, "mariadb-backup")
	l := &lone{T: t, dir: t.TempDir()}
	must(t, errors.Join(os.Mkdir(l.dir+"/state", 0o700), os.Mkdir(l.dir+"/storage", 0o700),
		os.WriteFile(l.dir+"/keys", []byte("1;"+strings.Repeat("5a", 32)+"\n"), 0o600)))
	l.server = testkit.StartServer(t, testkit.ServerConfig{Args: []string{"--log-bin=bin", "--binlog-format=ROW", "--gtid-strict-mode",
		"--plugin-load-add=file_key_management", "--file-key-management-filename=" + l.dir + "/keys", "--encrypt-binlog"}})
	l.setPassword("first")
	l.sql("CREATE DATABASE app", "CREATE TABLE app.t (v LONGTEXT)")
	l.connect(true)
	l.refusesPlainText()

	var err error
	l.keys, err = crypt.New([]string{crypt.None})
	must(t, err)
	l.connect(true)
	l.background(l.binlogs.Run)
	l.background(l.backups.Run)
	must(t, l.backups.Start("backup"))
	l.until("backup", api.TaskDone)
	for _, statement := range []string{"INSERT INTO app.t VALUES (REPEAT(UUID(), 9000))", "FLUSH BINARY LOGS", "INSERT INTO app.t VALUES (UUID())"} {
		l.sql(statement)
		l.secure()
	}
	const sum = "SELECT SUM(CRC32(v)) FROM app.t"
	l.restores(sum, l.value(sum))
}

// newEncryptedMySQL backs up a server that encrypts all it can. It rotates the master keys before and after the backup.
func newEncryptedMySQL(t *testing.T) (_ *lone, keyring string) {
	testkit.NeedMySQL(t)
	programs, keyring := testkit.MySQLWithKeyring(t, t.TempDir())
	programs.Options = append(programs.Options, "--binlog-encryption", "--innodb-redo-log-encrypt", "--innodb-undo-log-encrypt")
	l := newLoneMySQLOf(t, programs, 1, true)
	rotate := []string{"ALTER INSTANCE ROTATE INNODB MASTER KEY", "ALTER INSTANCE ROTATE BINLOG MASTER KEY"}
	l.sql("SET GLOBAL read_only=0", "CREATE DATABASE app", "CREATE DATABASE cache",
		"CREATE TABLE app.t (n INT PRIMARY KEY, v TEXT) ENCRYPTION='Y'", "INSERT INTO app.t VALUES (1, '"+secretRow+"')",
		"CREATE TABLE cache.m (n INT PRIMARY KEY, v INT) ENGINE=MEMORY", "INSERT INTO cache.m VALUES (1, 0), (2, 0)",
		"CREATE TABLE app.z (n INT PRIMARY KEY, v TEXT) COMPRESSION='zlib' ENCRYPTION='Y'",
		"INSERT INTO app.z WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n+1 FROM s WHERE n < 100) SELECT n, REPEAT('x', 3500) FROM s",
		"FLUSH TABLES app.z FOR EXPORT", "UNLOCK TABLES")
	l.sql(rotate...)

	l.refusesPlainText()
	stop := l.background(l.backups.Run)
	must(t, l.backups.Start("plain"))
	l.backupFails("plain", "app/t", "--backup-recipients")
	stop()

	l.keys = archiveKeys(t)
	l.connect(true)
	l.background(l.binlogs.Run)
	l.background(l.backups.Run)
	must(t, l.backups.Start("backup"))
	done := l.until("backup", api.TaskDone)
	must(t, expect(strings.Contains(done.Lacks, "cache.m"), "the backup: %+v", done))
	l.sql(rotate...)
	l.sql("UPDATE cache.m SET v = 1", "INSERT INTO app.t VALUES (2, '"+secretRow+"')", "DELETE FROM cache.m WHERE n = 1",
		"ALTER TABLE cache.m ADD w INT", "UPDATE cache.m SET w = 1",
		"DROP TABLE cache.m", "CREATE TABLE cache.m (n INT) ENCRYPTION='Y'", "INSERT INTO cache.m VALUES (7)")
	l.secure()
	return l, keyring
}

const encryptedRows = "SELECT CONCAT_WS(' ', GROUP_CONCAT(n ORDER BY n), (SELECT n FROM cache.m), (SELECT COUNT(*) FROM app.z)) FROM app.t"

// The result starts on another host, whose keyring has only what the restore has put there.
func TestMySQLEncryptionAtRest(t *testing.T) {
	fleet.Variant(t, "TestMySQLBackups")
	t.Parallel()
	l, _ := newEncryptedMySQL(t)
	programs, keyring := testkit.MySQLWithKeyring(t, t.TempDir())
	other, err := testkit.NewServer(t.Context(), testkit.ServerConfig{Programs: programs})
	must(t, err)
	defer func() { must(t, other.Close()) }()
	dir := other.DataDir()
	must(t, os.RemoveAll(dir))

	for want, r := range map[string]restore.Request{
		"the private key is missing": {Archive: backup.Archive{Store: l.archive.Store, Group: l.archive.Group}, Keyring: keyring},
		"with --keyring":             {Archive: l.archive},
		"beside the data":            {Archive: l.archive, Keyring: dir + "/keys"},
		"cannot take":                {Archive: l.archive, Keyring: l.dir + "/absent/keys"},
	} {
		var phases string
		r.Phase = func(phase string) { phases += phase }
		if _, err := r.Restore(t.Context(), dir, -1, -1); !strings.Contains(fmt.Sprint(err), want) || strings.Contains(phases, "fetching") {
			t.Errorf("want %q before any download: %v after %s", want, err, phases)
		}
	}

	report, err := restore.Request{Archive: l.archive, Keyring: keyring}.Restore(t.Context(), dir, -1, -1)
	must(t, expect(err == nil && strings.Contains(fmt.Sprint(report.Warnings), "MEMORY tables (cache.m)"), "%+v, %v", report, err))
	text, err := os.ReadFile(keyring)
	must(t, err)
	keys := regexp.MustCompile(`[0-9A-F]{64}`).FindAllString(string(text), -1)
	must(t, expect(len(keys) >= 3, "%d master keys after two rotations", len(keys)))
	nowhere(t, dir, append(keys, secretRow)...)
	nowhere(t, l.dir, append(keys, secretRow)...)

	var z syscall.Stat_t
	must(t, syscall.Stat(dir+"/app/z.ibd", &z))
	must(t, expect(512*z.Blocks < z.Size*3/4, "a compressed table of %d bytes takes %d blocks", z.Size, z.Blocks))

	must(t, other.Start(t.Context()))
	got, err := other.Value(t.Context(), encryptedRows)
	must(t, expect(got == "1,2 7 100", "the restored rows: %q, %v", got, err))
}

func TestMySQLEncryptedRewind(t *testing.T) {
	fleet.Variant(t, "TestMySQLEncryptionAtRest")
	t.Parallel()
	l, keyring := newEncryptedMySQL(t)
	l.restores(encryptedRows, "1,2 7 100", "--replica-parallel-workers=4")
	l.open()
	target := l.position()
	order := l.swapTo("one", target, "INSERT INTO app.t VALUES (3, '')", "ALTER INSTANCE ROTATE INNODB MASTER KEY")
	l.has(encryptedRows, "1,2 7 100")
	must(t, l.rewinder.Cancel(t.Context(), order))
	l.until("one", api.TaskCancelled)
	l.has(encryptedRows, "1,2,3 7 100")

	must(t, l.rewinder.Commit(t.Context(), l.swapTo("two", target)))
	l.until("two", api.TaskDone)
	l.sql("SET GLOBAL read_only=0", "ALTER INSTANCE ROTATE INNODB MASTER KEY", "INSERT INTO app.t VALUES (4, '')")
	l.has(encryptedRows, "1,2,4 7 100")
	if left, _ := filepath.Glob(keyring + ".*"); len(left) > 0 {
		t.Errorf("the rewinds have left %v", left)
	}
	l.verified()
	l.restores(encryptedRows, "1,2,4 7 100")
}

func TestMySQLBackupProvesItsKeys(t *testing.T) {
	fleet.Variant(t, "TestMySQLEncryptionAtRest")
	t.Parallel()
	programs, keyring := testkit.MySQLWithKeyring(t, t.TempDir())
	l := newLoneMySQLOf(t, programs, 1, true)
	l.sql("SET GLOBAL read_only=0", "CREATE DATABASE app", "CREATE TABLE app.t (n INT) ENCRYPTION='Y'")
	old, err := os.ReadFile(keyring)
	must(t, err)
	l.sql("ALTER INSTANCE ROTATE INNODB MASTER KEY", "FLUSH TABLES app.t FOR EXPORT", "UNLOCK TABLES")
	must(t, os.WriteFile(keyring, old, 0o600))
	l.keys = archiveKeys(t)
	l.connect(true)
	l.background(l.backups.Run)
	must(t, l.backups.Start("stale"))
	l.backupFails("stale", "with the master keys of "+keyring)
}
