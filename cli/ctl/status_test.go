package ctl

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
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
	var answer struct {
		Healthy           bool
		Trouble, Problems []string
		Findings          []api.Finding
	}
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
	r.wantStatus(t, ExitUnhealthy, []string{"g199 is silent", "SERVERS\n"}, "--all")
	r.wantStatus(t, ExitUnhealthy, []string{"g150 is silent", "SERVERS\n"}, "--group", "g150")
	r.wantStatus(t, 0, []string{"healthy"}, "--group", "g0")
	r.wantStatus(t, exit.Of(&api.Error{Code: api.KeyMissing}), nil, "--group", "nowhere")
}

func TestStatusLeadsWithTheVerdict(t *testing.T) {
	for verdict, r := range map[string]run{
		"healthy  ":                                  finds(1),
		"WARNING  1 thing needs a look\n":            finds(1, finding.KeeperProblem.About("g0", "hm")),
		"CRITICAL  1 thing needs a look, 1 critical": finds(1, finding.Stranger.About("g0", "hm")),
		"UNKNOWN  ":                                  {fake: &fake{down: ErrUnreachable}},
	} {
		if got := r.do("status", "g0", "--keepers", "10.0.0.1:7001"); !strings.HasPrefix(got.out, verdict) {
			t.Errorf("want %q first:\n%s", verdict, got.out)
		}
	}
}

func TestStatusListsEachServerOnce(t *testing.T) {
	f := healthy()
	dead, spare := agentTwo, api.Agent{ID: "spare", Address: "10.0.1.9:3306", Status: api.StatusUp}
	dead.Status = api.StatusUp
	f.handlers[api.ClusterView] = say(api.ClusterViewAnswer{Members: members, Groups: []api.Group{orders}, Agents: []api.Agent{agentOne, dead, spare},
		Findings: []api.Finding{finding.AgentSilent.About(agentOne.Address, "hush")}})
	out := run{fake: f}.wantStatus(t, ExitUnhealthy, []string{"a2     10.0.1.2:3306  replica  dead", "  silent  "})
	for _, address := range []string{"10.0.1.1:3306", "10.0.1.2:3306", "10.0.1.3:3306", spare.Address} {
		if strings.Count(out, address) != 1 {
			t.Errorf("%s is not listed once:\n%s", address, out)
		}
	}
}

// TestStatusWatch plays five seconds: healthy twice, no leader twice, and healthy again.
func TestStatusWatch(t *testing.T) {
	const watchEvery, clearScreen = time.Second, "\x1b[H\x1b[J"
	for _, test := range []struct {
		format, frame string
		tty           bool
		want          int
	}{{printer.Table, " UTC\n", false, 3}, {printer.JSON, "\n", false, 3}, {printer.Table, clearScreen, true, 5}} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 4*watchEvery+watchEvery/2)
			defer cancel()
			f, began := healthy(), time.Now()
			well := f.handlers[api.ClusterView]
			f.handlers[api.ClusterView] = func(body []byte) (any, error) {
				if second := time.Since(began) / watchEvery; second == 2 || second == 3 {
					return nil, api.ErrNoLeader
				}
				return well(body)
			}
			got := run{fake: f, ctx: ctx, tty: test.tty, env: threeKeepers}.do("status", "orders", "--watch", "-o", test.format)
			if got.code != ExitOK || strings.Count(got.out, test.frame) != test.want || !strings.Contains(got.out, "no-leader") || got.err != "" {
				t.Errorf("%+v: %+v", test, got)
			}
		})
	}
}
