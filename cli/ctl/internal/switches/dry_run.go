package switches

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/describe"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// askDryRun asks what a switch would find.
func askDryRun(ctx context.Context, a *app.App, request api.SwitchStartRequest) (*api.SwitchDryRunAnswer, error) {
	var found api.SwitchDryRunAnswer
	if err := a.Conn.Read(ctx, api.SwitchDryRun, request, &found); err != nil {
		return nil, err
	}
	return &found, nil
}

// showDryRun prints a dry run. Only all lists the rules that passed.
func showDryRun(a *app.App, found *api.SwitchDryRunAnswer, all bool) error {
	v := printer.Output{JSON: map[string]any{"dryRun": found}, Text: func(t *text.Writer) { dryRunText(t, found, all) }}
	if !found.Would {
		v.Err = &exit.Error{Code: exit.Refused, API: found.Code, Err: fmt.Errorf("the switch would be refused: %s (%d, %s)", found.Error, int32(found.Code), found.Code)}
	}
	return a.Printer.Answer(v)
}

func dryRunText(t *text.Writer, f *api.SwitchDryRunAnswer, all bool) {
	if f.Would {
		t.Marked(text.Good, "It would go on: the %s of %s from %s to %s. Nothing was done.", kindName(f.Kind), f.HostGroup, place(f.FromIndex, f.From), place(f.ToIndex, f.To))
	} else {
		t.Marked(text.Bad, "It would be refused: %s. Nothing was done.", printer.PlainWords(f.Error))
	}
	for _, warning := range f.Warnings {
		t.Marked(text.Bad, "! %s", printer.PlainWords(warning))
	}
	byItself := "would be allowed now"
	if f.Automatic != "" {
		byItself = "would be refused now: " + printer.PlainWords(f.Automatic)
	}
	checks := f.Checks
	if !all {
		checks = slices.DeleteFunc(slices.Clone(checks), func(c api.Check) bool { return c.OK })
		if passed := len(f.Checks) - len(checks); passed > 0 || f.Would {
			risk := ""
			if f.Kind == api.KindFailover && f.Policy == api.PolicyAvailable {
				risk = " under the policy available, which may give up writes"
			}
			t.Line("%s passed%s; --all shows every rule.", view.Count(passed, "rule", "rules"), risk)
		}
		t.Line("An automatic failover %s.", byItself)
	} else {
		t.Line("")
		t.Fields("votes", f.VoteRule, "without an operator", f.VoteAuto, "automatic failover", "it "+byItself, "policy", f.Policy)
	}
	if len(checks) > 0 {
		t.Title("RULES")
		checkTable(t, checks)
	}
	if len(f.Candidates) > 0 && (all || !f.Would && f.Kind == api.KindFailover) {
		t.Title("CANDIDATES")
		candidateTable(t, f.Candidates)
	}
}

func candidateTable(t *text.Writer, candidates []api.SwitchCandidate) {
	var sets []string
	for _, c := range candidates {
		sets = append(sets, c.Received, c.Applied)
	}
	common, rows := describe.CommonOf(sets...), make([][]any, 0, len(candidates))
	for _, c := range candidates {
		mark := text.Cell{Text: "", Style: text.Plain}
		switch {
		case c.Chosen:
			mark = text.Cell{Text: "first", Style: text.Good}
		case c.Excluded != "":
			mark = text.Cell{Text: "no", Style: text.Bad}
		}
		behind := ""
		if c.BehindMS >= 0 {
			behind = view.Millis(float64(c.BehindMS))
		}
		rows = append(rows, []any{c.Address, mark, common.Cell(c.Received), common.Cell(c.Applied), behind, c.Zone, cmp.Or(c.Excluded, c.Drawback)})
	}
	t.Table([]string{"SERVER", "CHOICE", "RECEIVED", "APPLIED", "WAS BEHIND", "ZONE", "WHY NOT"}, rows)
	common.Explain(t)
}

func kindName(kind string) string {
	if kind == api.KindFailover {
		return "failover"
	}
	return "switchover"
}
