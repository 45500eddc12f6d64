package ctl

import (
	"context"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// dryRun asks what a switch would find.
func (a *app) dryRun(ctx context.Context, request api.SwitchStartRequest) (*api.SwitchDryRunAnswer, error) {
	var found api.SwitchDryRunAnswer
	if err := a.read(ctx, api.SwitchDryRun, request, &found); err != nil {
		return nil, err
	}
	return &found, nil
}

// showDryRun prints a dry run. Only all lists the rules that passed.
func (a *app) showDryRun(found *api.SwitchDryRunAnswer, all bool) error {
	v := output{JSON: map[string]any{"dryRun": found}, Text: func(t *text) { dryRunText(t, found, all) }}
	if !found.Would {
		v.Err = &exitError{code: ExitRefused, api: found.Code, err: fmt.Errorf("the switch would be refused: %s (%d, %s)", found.Error, int32(found.Code), found.Code)}
	}
	return a.answer(v)
}

func dryRunText(t *text, f *api.SwitchDryRunAnswer, all bool) {
	if f.Would {
		t.Marked(good, "It would go on: the %s of %s from %s to %s. Nothing was done.", kindName(f.Kind), f.HostGroup, place(f.FromIndex, f.From), place(f.ToIndex, f.To))
	} else {
		t.Marked(bad, "It would be refused: %s. Nothing was done.", plainWords(f.Error))
	}
	for _, warning := range f.Warnings {
		t.Marked(bad, "! %s", plainWords(warning))
	}
	byItself := "would be allowed now"
	if f.Automatic != "" {
		byItself = "would be refused now: " + plainWords(f.Automatic)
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
	if len(f.Candidates) > 0 && (all || !f.Would) {
		t.Title("CANDIDATES")
		candidateTable(t, f.Candidates)
	}
}

func candidateTable(t *text, candidates []api.SwitchCandidate) {
	var sets []string
	for _, c := range candidates {
		sets = append(sets, c.Received, c.Applied)
	}
	common, rows := commonOf(sets...), make([][]any, 0, len(candidates))
	for _, c := range candidates {
		mark := cell{"", plain}
		switch {
		case c.Chosen:
			mark = cell{"first", good}
		case c.Excluded != "":
			mark = cell{"no", bad}
		}
		behind := ""
		if c.BehindMS >= 0 {
			behind = view.Millis(float64(c.BehindMS))
		}
		rows = append(rows, []any{c.Address, mark, common.cell(c.Received), common.cell(c.Applied), behind, c.Zone, c.Excluded})
	}
	t.Table([]string{"DATASOURCE", "CHOICE", "RECEIVED", "APPLIED", "WAS BEHIND", "ZONE", "WHY NOT"}, rows)
	common.explain(t)
}

func kindName(kind string) string {
	if kind == api.KindFailover {
		return "failover"
	}
	return "switchover"
}
