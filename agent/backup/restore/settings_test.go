package restore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestSettingsOfABackup(t *testing.T) {
	if old, err := (Request{}).settingsOf(full.Manifest{}); err != nil || len(old.warnings) != 1 || len(old.needs()) != 0 {
		t.Errorf("a backup without settings: %+v, %v", old, err)
	}
	dir := t.TempDir()
	base := full.Manifest{Source: &full.Source{Settings: &mysql.DataSettings{
		Options: map[string]string{"file_key_management_filename": filepath.Join(dir, "absent"), "ft_min_word_len": "4"},
	}}}
	if _, err := (Request{}).settingsOf(base); err == nil || !strings.Contains(err.Error(), "--server-option file_key_management_filename=PATH") {
		t.Errorf("a missing key file: %v", err)
	}
	own := Request{Options: []string{"--file-key-management-filename=" + dir, "--file-key-management-filekey=/secret", "--ft-min-word-len=2", "--innodb-buffer-pool-size=1G"}}
	got, err := own.settingsOf(base)
	if err != nil || fmt.Sprint(got.needs()) != "[file_key_management_filename="+dir+" ft_min_word_len=2]" {
		t.Errorf("with the operator's options: %+v, %v", got, err)
	}
}

func TestMisplacedReadsTheHostsOptionFiles(t *testing.T) {
	if err := mariabackup.Installed(); err != nil {
		testkit.Missing(t, "MariaDB's backup programs", err)
	}
	home := t.TempDir()
	t.Setenv("HOME", home)
	if err := os.WriteFile(filepath.Join(home, ".my.cnf"), []byte("[mariadbd]\ninnodb-undo-directory=./\nloose-innodb-log-group-home-dir=/redo\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := (Report{}).Misplaced(t.Context()); len(got) != 1 || !strings.Contains(got[0], "files have innodb_log_group_home_dir=/redo, but") {
		t.Errorf("%q", got)
	}
}

// A rewind's plan is the last chance to learn what the group would lose.
func TestPreviewNamesWhatTheBackupLacks(t *testing.T) {
	w, l := begin(t)
	source := &full.Source{Settings: &mysql.DataSettings{}, Memory: "app.sessions", Foreign: "app.sphinx"}
	w.put("full/b.json", full.Manifest{ID: "b", GTID: l.position().String(), Provenance: mysql.Provenance{State: l.state()}, Ended: w.tick(), Parts: 1, Source: source})
	_, _, err := Request{Archive: w.archive}.Preview(t.Context(), t.TempDir())
	if errors.Is(err, mariabackup.ErrMissing) {
		testkit.Missing(t, "MariaDB's backup programs", err)
	} else if !errors.Is(err, store.ErrCorrupt) {
		t.Errorf("a backup without its part: %v", err)
	}
	w.put("parts/b/00000000", []byte{})
	report, _, err := Request{Archive: w.archive}.Preview(t.Context(), t.TempDir())
	if got := fmt.Sprint(report.Warnings); err != nil || !strings.Contains(got, source.Memory) || !strings.Contains(got, source.Foreign) {
		t.Errorf("%s, %v", got, err)
	}
}
