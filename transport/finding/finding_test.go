package finding

import (
	"fmt"
	"os/exec"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/zerokeeper/zero/transport/api"
)

func TestShellKeepsEachWord(t *testing.T) {
	words := []string{"plain-1.2:3", "", "two words", "it's", `$HOME "x" \`, "*", "~", "[::1]:3306", "a;b"}
	out, err := exec.CommandContext(t.Context(), "sh", "-c", Shell("", append([]string{"printf", "%s|"}, words...)...).Shell).Output()
	if want := strings.Join(words, "|") + "|"; err != nil || string(out) != want {
		t.Errorf("the shell saw %q, %v; want %q", out, err, want)
	}
}

func TestBound(t *testing.T) {
	good := SQL("", "SET GLOBAL a=1")
	for name, c := range map[string]struct{ sent, want api.Finding }{
		"a known kind": {api.Finding{Kind: "guard-down", Text: "a\nb", Subject: "other", Anchor: "x"}.With(good), GuardDown.New("a b").With(good)},
		"a newer kind": {
			api.Finding{Kind: "on-fire", Severity: api.SeverityNote, Text: "t", Remedy: "r"},
			api.Finding{Kind: "on-fire", Severity: api.SeverityNote, Text: "t", Remedy: "r", Anchor: "runbook.md#agent-alarm"},
		},
		"no kind or severity":  {api.Finding{Kind: "No Name", Severity: "fine", Text: "t"}, AgentAlarm.New("t")},
		"a command too long":   {GuardDown.New("t").With(good, SQL("", strings.Repeat("x", maxText+1))), GuardDown.New("t")},
		"a command of 2 lines": {GuardDown.New("t").With(SQL("", "a\nb")), GuardDown.New("t")},
		"an empty command":     {GuardDown.New("t").With(api.RemedyCommand{On: "a"}), GuardDown.New("t")},
	} {
		if got := Bound([]api.Finding{c.sent}); !reflect.DeepEqual(got, []api.Finding{c.want}) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
	var flood []api.Finding
	for i := range 3 * maxFindings {
		flood = append(flood, api.Finding{Kind: fmt.Sprint("k", i), Severity: api.SeverityNote, Text: "t"})
	}
	got := Bound(append(flood, GuardDown.New("%s", strings.Repeat("é", maxText))))
	if text := got[0].Text; len(got) != maxFindings || got[0].Kind != "guard-down" || len(text) > maxText || !utf8.ValidString(text) {
		t.Errorf("%d findings, the first %s with %d bytes", len(got), got[0].Kind, len(text))
	}
}

func TestLinesLeaveOutNotes(t *testing.T) {
	got := Lines([]api.Finding{NoProxy.New("quiet"), Brake.New("it is on").Advise("Take it off.").With(Zeroctl("brake", "off"))})
	if want := []string{"it is on. Take it off. `zeroctl brake off`"}; !reflect.DeepEqual(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
