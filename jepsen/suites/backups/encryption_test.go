package backups

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// keygen returns a new public key, and the flag that gives its private key.
func (s *scene) keygen(name string) (recipient, identity string) {
	s.Helper()
	result := s.zeroctl("backup", "keygen", s.path(name))
	s.must(expect(result.Code == 0 && s.zeroctl("backup", "keygen", s.path(name)).Code == 3, "keygen: %+v", result))
	return strings.TrimSpace(result.Stdout), "--identity-ref=${file:" + s.path(name) + "}"
}

// eachObject passes the name and the bytes of every object that stays during the walk.
func (s *scene) eachObject(visit func(name string, data []byte)) {
	s.must(filepath.WalkDir(s.bucketDir, func(path string, e fs.DirEntry, err error) error {
		var data []byte
		if err == nil && e.Type().IsRegular() {
			if data, err = os.ReadFile(path); err == nil {
				visit(strings.TrimPrefix(path, s.bucketDir+"/"), data)
			}
		}
		if os.IsNotExist(err) {
			return nil
		}
		return err
	}))
}

// objectsWith returns the objects that show a text in their names, in their bytes, or after zstd.
func (s *scene) objectsWith(text string) (found []string) {
	s.eachObject(func(name string, data []byte) {
		decoder, err := zstd.NewReader(bytes.NewReader(data))
		s.must(err)
		defer decoder.Close()
		plain, _ := io.ReadAll(decoder) // most objects are no zstd
		if bytes.Contains(slices.Concat([]byte(name), data, plain), []byte(text)) {
			found = append(found, name)
		}
	})
	return found
}

func (s *scene) awaitFinding(kind string) {
	s.Helper()
	s.await(func() error {
		text := s.zeroctl("status", "-o", "json").Stdout
		return expect(strings.Contains(text, `"`+kind+`"`), "no %s: %s", kind, s.zeroctl("status").Stdout)
	})
}

// says runs a command of "zeroctl backup", and checks its exit code and its output.
func (s *scene) says(code int, text, verb string, args ...string) {
	s.Helper()
	result := s.zeroctl(s.backupArgs(verb, append(args, "-o", "table")...)...)
	all := result.Stdout + result.Stderr
	s.Logf("%s %v:\n%s", verb, args, all)
	if result.Code != code || !strings.Contains(all, text) || strings.Contains(all, "damaged") {
		s.Errorf("want %q and the exit code %d, got %d", text, code, result.Code)
	}
}

func TestEncryption(t *testing.T) {
	s := newScene(t, 2, "--backup-continuous", "--backup-retention=1ms", "--backup-retention-confirmed=1ms", "--binlog-retention=0")
	first, firstKey := s.keygen("first.key")
	second, secondKey := s.keygen("second.key")
	_, wrongKey := s.keygen("wrong.key")
	both := "--backup-recipients=" + first + "," + second
	s.sql(0, "CREATE TABLE app.overt (note TEXT)")
	s.archived(0)
	s.archived(1)
	s.must(expect(len(s.objectsWith("overt")) > 0, "the search misses plain text"))

	s.step("a host without recipients uploads nothing", func(s *scene) {
		s.must(s.agents[1].Stop(s.Context()))
		s.must(s.agents[0].Restart(s.Context(), both, "--backup-keepers-every=1s"))
		s.sql(0, "CREATE TABLE app.covert_table (note TEXT) ENGINE=MyISAM", "INSERT INTO app.covert_table VALUES ('covert row')")
		s.archived(0)
		s.must(s.agents[1].Start(s.Context()))
		s.await(func() error {
			status := s.binlogStatus(1)
			return expect(strings.Contains(status.Error, "would upload plain text"), "%v", status)
		})
		s.awaitFinding("archive-unencrypted")
		s.must(s.agents[1].Restart(s.Context(), "--backup-recipients="+first))
		s.awaitFinding("archive-keys-differ")
		s.archived(1)
	})
	s.step("agents without a private key resume, purge and expire", func(s *scene) {
		s.binlogBackup(0, "requested")
		s.purgeAll(0)
		stop := s.tally(0)
		s.fullBackup("--from", s.dbs[1].Addr())
		s.fullBackup("--from", s.dbs[0].Addr())
		stop()
		s.awaitList(func(survey restore.Survey) error { return expect(len(survey.Backups) == 1, "%+v", survey) })
	})
	s.sql(0, "INSERT INTO app.covert_table VALUES ('covert too')")
	last := s.momentOf(s.dbs[0])
	s.archived(0)
	s.archived(1)
	s.await(func() error { return expect(len(s.objectsWith(".snap.zst.age")) > 0, "no encrypted snapshot") })
	for _, agent := range s.agents {
		s.must(agent.Kill())
	}
	if found := s.objectsWith("covert"); len(found) > 0 {
		s.Errorf("plain text in %q", found)
	}

	s.says(0, second, "list")
	s.says(0, "Not decrypted: 1 of 1 full backups", "verify")
	s.says(3, first, "verify", wrongKey)
	s.says(3, "--identity-ref", "drill", "--scratch", s.TempDir())
	s.says(3, second, "drill", "--scratch", s.TempDir(), wrongKey)
	var survey restore.Survey
	s.fromStorage(&survey, "verify", firstKey)
	s.must(expect(survey.Encryption.Locked == restore.Objects{}, "%+v", survey.Encryption))
	s.restores(last, secondKey)
	s.refusesEarly("lacks it", "--table", "app.covert_tabel", secondKey)
	s.says(3, first, "find")
	s.says(0, "covert_table", "find", "--table", "app.covert_table", firstKey)
	s.says(3, first, "fetch", "--configuration", s.path("fetched.yaml"))
	s.says(0, cluster, "fetch", "--configuration", s.path("fetched.yaml"), firstKey)
	s.step("the manual's standard tools", func(s *scene) {
		testkit.Need(s, "age", "zstd")
		result, err := s.fleet.Run(s.Context(), "bash", "-euo", "pipefail", "-c", `cd "$1"
			for f in binlog/*/*.zst.age; do age -d -i "$2" "$f" | zstd -dc | mariadb-binlog -; done | grep -ac "covert too"
			cat parts/"$3"/* | age -d -i "$2" | zstd -dc | mbstream -x -C "$4"
			grep -c "covert row" "$4"/app/covert_table.MYD`, "-", filepath.Join(s.bucketDir, group), s.path("first.key"), survey.Backups[0].ID, s.TempDir())
		s.must(expect(err == nil && result.Code == 0, "%+v, %v", result, err))
	})
	s.step("a table's restore, and a scheduled drill on the agent with the key", func(s *scene) {
		onlyLong(s.T)
		table := slices.Concat([]string{"backup", "restore", group, "--table", "app.covert_table", "--scratch", s.TempDir()}, s.storageFlags(""))
		without, with := s.zeroctl(table...), s.zeroctl(append(table, secondKey)...)
		s.must(expect(without.Code == 3 && without.Stdout == "" && with.Code == 0 && strings.Contains(with.Stdout, "covert_table"), "%+v\n%+v", without, with))
		drills := []string{both, "--backup-drill-every=16s", "--backup-drill-reserve=64MiB"}
		s.must(s.agents[0].Start(s.Context(), drills...))
		s.must(s.agents[1].Start(s.Context(), append(drills, "--backup-"+firstKey[2:])...))
		s.shows("a restore test has restored host group orders up to")
		for _, agent := range s.agents {
			s.must(agent.Kill())
		}
		s.must(expect(len(s.objectsWith("covert")) == 0, "plain text in %q", s.objectsWith("covert")))
	})
}

// TestEncryptedMemory runs all of an agent's uploads at once.
func TestEncryptedMemory(t *testing.T) {
	onlyLong(t)
	s := newScene(t, 1, noStorage...)
	recipient, key := s.keygen("backup.key")
	s.sql(0, "CREATE TABLE app.noise (id SERIAL, body BLOB)", "INSERT INTO app.noise (body) SELECT RANDOM_BYTES(1000) FROM app.seq_1_to_50000")
	for range 3 {
		s.sql(0, "INSERT INTO app.noise (body) SELECT body FROM app.noise LIMIT 50000")
	}
	s.must(s.agents[0].Restart(s.Context(), append(s.storageFlags("backup-"), "--backup-continuous", "--backup-recipients", recipient)...))
	outcome := s.startBinlogBackup(0, "at-once")
	s.awaitZeroctl("backup", "create", group)
	s.must(<-outcome)
	s.checkAgentMemory()
	s.says(0, "Every checksum matches", "verify", key)
}
