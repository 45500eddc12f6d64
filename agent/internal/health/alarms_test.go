package health

import (
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/finding"
)

const own, primary, other = "127.0.0.1:3301", "127.0.0.1:3302", "127.0.0.1:3303"

func wantAlarm(t *testing.T, a *Alarms, part string) {
	t.Helper()
	if text := a.joined(); (text == "") != (part == "") || !strings.Contains(text, part) {
		t.Errorf("alarm %q, want one with %q", text, part)
	}
}

func TestAlarmComesBeforeWarnings(t *testing.T) {
	a := NewAlarms(own, hclog.NewNullLogger())
	a.SetWarning(finding.StartUnsafe, "start")
	a.SetWarning(finding.ServerHangs, "hung")
	a.SetUnfit("role")
	wantAlarm(t, a, "role; hung; start")
	a.SetAlarm("")
	a.SetWarning(finding.ServerHangs, "")
	if a.joined() != "start" || a.unfit != "" {
		t.Errorf("alarm %q, unfit %q", a.joined(), a.unfit)
	}
}
