package ctl

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// finds returns keepers that have these findings, and the groups g0, g1 and so on.
func finds(groups int, list ...api.Finding) run {
	f := healthy()
	view := api.ClusterViewAnswer{ClusterID: "5f3c", Leader: members[0], Members: members, Findings: list, Problems: finding.Lines(list)}
	for i := range groups {
		g := orders
		g.Name, g.LagMS, g.ArchiveAgeMS = fmt.Sprint("g", i), new(int64(36_000)), new(int64(2000))
		view.Groups = append(view.Groups, g)
	}
	f.handlers[api.ClusterView] = say(view)
	return run{fake: f}
}

func (r run) wantStatus(t *testing.T, code int, parts []string, args ...string) string {
	t.Helper()
	got := r.do(append([]string{"status", "--keepers", "10.0.0.1:7001"}, args...)...)
	for _, part := range parts {
		if !strings.Contains(got.out, part) {
			t.Errorf("%v: no %q in:\n%s", args, part, got.out)
		}
	}
	if got.code != code {
		t.Errorf("%v: exit %d, want %d", args, got.code, code)
	}
	return got.out
}

func TestStatusPrintsRemedies(t *testing.T) {
	note := finding.NoProxy.About("shop", "nobody serves")
	stranger := finding.Stranger.About("g0", "somebody acknowledges").Advise("Stop it.").
		With(finding.SQL("x:1", "DO 1"), finding.SQL("x:1", "DO 2"), finding.Shell("x:1", "true"), finding.Zeroctl("brake", "off"))
	finds(1, note).wantStatus(t, 0, []string{"healthy", "NOTES\nnote no-proxy (runbook.md#no-proxy)\n- nobody serves\n", "36 s  2 s"})
	finds(1, note, stranger).wantStatus(t, ExitUnhealthy, []string{`NEEDS A LOOK
critical stranger (runbook.md#stranger)
! somebody acknowledges
  Stop it.
    # in SQL on x:1
    DO 1;
    DO 2;
    # on the host of x:1
    true
    # wherever zeroctl runs
    zeroctl brake off
`})
	var answer statusAnswer
	if err := json.Unmarshal([]byte(finds(1, note, stranger).wantStatus(t, ExitUnhealthy, nil, "-o", "json")), &answer); err != nil {
		t.Fatal(err)
	}
	if answer.Healthy || len(answer.Findings) != 2 || len(answer.Findings[0].Commands) != 4 || len(answer.Trouble) != 1 || len(answer.Problems) != 1 {
		t.Errorf("%+v", answer)
	}
}

func TestStatusOfManyGroups(t *testing.T) {
	var list []api.Finding
	for i := 1; i < 200; i++ {
		f := finding.AgentSilent.About("a:1", "the agent of g%d is silent", i)
		f.Group = fmt.Sprint("g", i)
		list = append(list, f)
	}
	r := finds(200, list...)
	if out := r.wantStatus(t, ExitUnhealthy, []string{"g10 is silent\n  Start", "189 more"}); strings.Count(out, "\n") > 230 {
		t.Errorf("%d lines", strings.Count(out, "\n"))
	}
	r.wantStatus(t, ExitUnhealthy, []string{"g199 is silent", "DATASOURCES\n"}, "--all")
	r.wantStatus(t, ExitUnhealthy, []string{"g150 is silent", "DATASOURCES\n"}, "--group", "g150")
	r.wantStatus(t, 0, []string{"healthy"}, "--group", "g0")
	r.wantStatus(t, exitOf(&api.Error{Code: api.KeyMissing}), nil, "--group", "nowhere")
}
