package clone

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func put(t *testing.T, dir, text string, names ...string) {
	for _, name := range names {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, []byte(text), 0o600))
	}
}

// live returns the files outside the work directories.
func live(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if filepath.Ext(name) == mariabackup.WorkDir {
			return fs.SkipDir
		}
		if err == nil && !e.IsDir() {
			text, _ := os.ReadFile(filepath.Join(dir, name)) // a shut gate reads as empty
			files[name] = string(text)
		}
		return err
	}))
	return files
}

// The swap stops at each of its renames, and the undo stops after each of its own.
func TestSwapInterruptedAnywhere(t *testing.T) {
	defer func() { rename = os.Rename }()
	errCrash := errors.New("crash")
	stay := []string{"data/ca.pem", "data/zero-held-7-4-binlog.000001", "data/lost+found/x", "data/host.err", "logs/other.000001", "logs/ibdata1", "redo/undo"}
	copied := []string{"ibdata1", "aria_log_control", "app/t.ibd", "fresh/t.ibd"}
	want := t.TempDir()
	put(t, want, "old", stay...)
	put(t, want+"/data", "new", copied...)
	put(t, want+"/redo", "new", "ib_logfile0", "undo001")
	for steps, done := 0, false; !done; steps++ {
		dir := t.TempDir()
		put(t, dir, "old", append(stay, "data/ibdata1", "redo/ib_logfile0", "redo/undo001", "redo/undo002",
			"data/app/t.ibd", "data/master.info", "data/relay/r.000002", "logs/bin.000001", "logs/bin.state")...)
		ps, err := placesOf(mysql.Layout{
			DataDir: dir + "/data", Logs: []string{dir + "/logs/bin", dir + "/data/relay/r"}, HostFiles: []string{dir + "/data/host.err"},
			Scattered:  []string{"innodb_log_group_home_dir", "innodb_undo_directory"},
			EngineDirs: map[string]string{"innodb_log_group_home_dir": dir + "/redo", "innodb_undo_directory": dir + "/redo"},
		}, "")
		must(t, err)
		must(t, ps.create())
		put(t, ps[0].work(dirNew), "new", append(copied, "ib_logfile0", "undo001")...)
		must(t, ps.spread())
		before, after, left := live(t, dir), live(t, want), steps
		rename = func(from, to string) error {
			if now := live(t, dir); !maps.Equal(now, before) && !maps.Equal(now, after) && !slices.ContainsFunc(gates, ps[0].shut) {
				t.Fatalf("a server could start on %v", now)
			}
			if left--; left < 0 {
				return errCrash
			}
			return os.Rename(from, to)
		}
		if err = ps.swap(); !errors.Is(err, errCrash) {
			done = true
			if err != nil || !maps.Equal(live(t, dir), after) {
				t.Fatalf("the swap gave %v, %v", live(t, dir), err)
			}
		}
		for ps.moved() {
			left = 1
			if err := ps.unswap(dirNew); !errors.Is(err, errCrash) {
				must(t, err)
			}
		}
		must(t, ps.discard())
		if now := live(t, dir); !maps.Equal(now, before) || exists(ps[0].Work) {
			t.Fatalf("after %d steps the undo gave %v", steps, now)
		}
	}
}

func TestOldDataStaysSevenDays(t *testing.T) {
	dir := t.TempDir()
	put(t, dir, "", "six/old/x", "eight/old/x")
	ago := func(days int) time.Time { return time.Now().AddDate(0, 0, -days) }
	j := journal{file: statefile.CloneJournal.In(dir), now: record{Kept: []kept{{dir + "/eight", ago(8)}, {dir + "/six", ago(6)}, {dir + "/deleted", ago(1)}}}}
	must(t, j.expire(time.Now().Add(-DefaultKeepOld)))
	if !exists(dir+"/six/old/x") || exists(dir+"/eight") || len(j.read().Kept) != 1 {
		t.Fatalf("kept %v", j.read().Kept)
	}
}

func TestSurvey(t *testing.T) {
	dir := t.TempDir()
	put(t, dir, "1", "ibdata1", "mysql/db.frm", "test/db.opt", "bin.000001", "logs/bin.000001", ".zero-clone/a/old/app/t.frm")
	for _, want := range []inventory{{size: 3}, {4, "test/t.frm", "test/t.isl"}} {
		if got, err := survey(mysql.Layout{DataDir: dir}); got != want || err != nil {
			t.Errorf("got %+v, %v, want %+v", got, err, want)
		}
		put(t, dir, "1", "test/t.frm", "test/t.isl")
	}
}
