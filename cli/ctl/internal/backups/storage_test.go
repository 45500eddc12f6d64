//go:build linux && !portable

package backups

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
)

// The file is read as text, because no build holds both lists.
func TestOtherSystemsRefuseEveryStorageCommand(t *testing.T) {
	other, err := os.ReadFile("storage_other.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, cmd := range StorageCommands(app.New(terminal.Streams{}, nil, nil)) {
		if !strings.Contains(string(other), strconv.Quote(cmd.Name())) {
			t.Errorf("storage_other.go lacks the command %s", cmd.Name())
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
	page := text.NewWriter(&out, false)
	surveyText(page, restore.Survey{Primary: history.Mark{Server: "db1:3306", Time: time.Unix(1, 0)}})
	if err := page.Flush(); err != nil || !strings.Contains(out.String(), "db1:3306 at an empty position, confirmed") {
		t.Errorf("%v:\n%s", err, &out)
	}
}
