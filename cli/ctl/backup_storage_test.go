package ctl

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/restore"
)

// The file is read as text, because no build holds both lists.
func TestOtherSystemsRefuseEveryStorageCommand(t *testing.T) {
	other, err := os.ReadFile("backup_other.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, cmd := range newApp(Streams{}, Dependencies{}).storageCommands() {
		if !strings.Contains(string(other), strconv.Quote(cmd.Name())) {
			t.Errorf("backup_other.go lacks the command %s", cmd.Name())
		}
	}
}

func TestRecoveryPointOfANewBackup(t *testing.T) {
	marked := time.Date(2026, 3, 1, 14, 30, 0, 0, time.UTC)
	ended := marked.Add(4 * time.Second)
	for name, c := range map[string]struct {
		primary string
		backup  restore.Window
		want    time.Time
	}{
		"no mark follows it yet": {"0-1-7", restore.Window{FromTime: ended, ToGTID: "0-1-7"}, marked},
		"of a new primary":       {"", restore.Window{FromTime: ended, ToGTID: "0-1-7"}, marked},
		"a write follows it":     {"0-1-7", restore.Window{FromTime: ended, ToTime: ended, ToGTID: "0-1-8"}, ended},
		"of a lagging replica":   {"0-1-7", restore.Window{FromTime: ended, ToGTID: "0-1-6"}, time.Time{}},
		"on a lost timeline":     {"0-1-7", restore.Window{FromTime: ended, ToGTID: "0-2-9", Lost: true}, time.Time{}},
	} {
		s := restore.Survey{Backups: []restore.Window{c.backup}, Primary: history.Mark{Time: marked, State: c.primary}}
		if got := recoveryPoint(s); !got.Equal(c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestSurveyNamesAnEmptyPosition(t *testing.T) {
	var out strings.Builder
	page := newText(&out, false)
	surveyText(page, restore.Survey{Primary: history.Mark{Server: "db1:3306", Time: time.Unix(1, 0)}})
	if err := page.flush(); err != nil || !strings.Contains(out.String(), "db1:3306 at an empty position, confirmed") {
		t.Errorf("%v:\n%s", err, &out)
	}
}
