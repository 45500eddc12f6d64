package tablelist

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/internal/change"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestTrace(t *testing.T) {
	testkit.Need(t, "mariadb")
	logs := t.TempDir()
	db := testkit.StartServer(t, testkit.ServerConfig{Args: []string{"--log-bin=" + logs + "/log"}})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	before := []string{"SET NAMES utf8mb4", "CREATE DATABASE `a-b`", "CREATE DATABASE bare", "CREATE DATABASE old", "CREATE TABLE old.t (v INT)", "USE `a-b`",
		"CREATE VIEW shown AS SELECT 1", "CREATE TABLE parts (v INT) PARTITION BY LIST (v) (PARTITION p VALUES IN (1), PARTITION q VALUES IN (2))"}
	stay := []string{"Plain", "grüße", "con", "a.b$c@0041", "表1Ａⓐz", "again", "replaced"}
	for _, name := range append([]string{"dropped", "first", "second"}, stay...) {
		before = append(before, "CREATE TABLE `"+name+"` (v INT)")
	}
	must(db.Exec(t.Context(), append(before, "RESET MASTER")...))
	list := List{}
	must(list.AddFiles(db.DataDir()))
	list, err := Unpack(list.Pack())
	must(err)
	must(db.Exec(t.Context(), "USE `a-b`", "CREATE TABLE later (v INT)", "RENAME TABLE first TO renamed", "ALTER TABLE second RENAME altered",
		"DROP TABLE dropped, again", "CREATE TABLE again SELECT 1 AS v", "CREATE OR REPLACE TABLE replaced (v INT)", "DROP TABLE IF EXISTS shown",
		"DROP VIEW IF EXISTS Plain", "ALTER TABLE parts DROP PARTITION p", "/*!50001 CREATE VIEW dumped AS SELECT 1 */", "CREATE SEQUENCE numbers",
		"CREATE TEMPORARY TABLE con (v INT)", "DROP TABLE con", "DROP DATABASE old", "CREATE DATABASE fresh", "FLUSH BINARY LOGS"))

	absent := map[*Trace]bool{list.Trace("A-B", "PLAIN", true): false, List(nil).Trace("any", "t", false): false, List(nil).Trace("old", "t", false): true}
	for _, name := range append(stay, "", "shown", "parts", "later", "renamed", "altered", "dumped", "numbers") {
		absent[list.Trace("a-b", name, false)] = false
	}
	for name, want := range map[[2]string]bool{
		{"bare", ""}: false, {"fresh", ""}: false, {"mysql", "db"}: false,
		{"a-b", "plain"}: true, {"a-b", "dropped"}: true, {"ab", ""}: true, {"old", ""}: true, {"old", "t"}: true, {"fresh", "later"}: true,
	} {
		absent[list.Trace(name[0], name[1], false)] = want
	}
	file, err := os.Open(filepath.Join(logs, "log.000001"))
	must(err)
	defer file.Close()
	r, err := binlog.NewReader(file)
	must(err)
	for tx, changes, err := change.Next(r); err != io.EOF; tx, changes, err = change.Next(r) {
		must(err)
		for _, c := range changes {
			for trace := range absent {
				trace.Follow(tx.ID(), c)
			}
		}
	}
	for trace, want := range absent {
		if trace.Absent != want || (trace.DroppedBy != "") != (trace.database == "old" || trace.table == "dropped") {
			t.Errorf("%+v", trace)
		}
	}
}

func FuzzUnpack(f *testing.F) {
	f.Add(List{"a/": true, "a/b": true}.Pack())
	f.Fuzz(func(t *testing.T, packed []byte) {
		if l, err := Unpack(packed); err == nil {
			if again, err := Unpack(l.Pack()); err != nil || len(again) != len(l) {
				t.Errorf("%v became %v: %v", l, again, err)
			}
		}
	})
}
