package switches

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/describe"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/phrase"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// StartOf is when a switch was requested.
func StartOf(s *api.Switch) time.Time {
	if len(s.Steps) == 0 {
		return time.Time{}
	}
	return s.Steps[0].Time
}

// StateCell is the state of a switch.
func StateCell(s *api.Switch) text.Cell {
	switch {
	case s.Open:
		return text.Cell{Text: s.State, Style: text.Plain}
	case s.State == StateDone:
		return text.Cell{Text: s.State, Style: text.Good}
	case s.State == stateSuperseded:
		return text.Cell{Text: s.State, Style: text.Plain}
	}
	return text.Cell{Text: s.State, Style: text.Bad}
}

// Why is the reason for which a switch ended without being done.
func Why(s *api.Switch) string {
	text := cmp.Or(s.Error, s.Code.String())
	if s.Error != "" && s.Code != api.OK {
		text = fmt.Sprintf("%s (%d, %s)", s.Error, int32(s.Code), s.Code)
	}
	return text
}

// Verdict returns the outcome of a switch in one sentence.
func Verdict(s *api.Switch) string {
	from, to := place(s.FromIndex, s.From), destination(s)
	switch {
	case newRole[s.Kind] != "":
		return roleVerdict(s)
	case s.Open:
		text := fmt.Sprintf("In progress (%s): the primary of %s moves from %s to %s.", s.State, s.HostGroup, from, to)
		if s.Progress != "" {
			text += " " + s.Progress + "."
		}
		return text
	case s.State == StateDone && s.CommitsWaited && s.OutageMS == 0:
		return fmt.Sprintf("Done: the primary of %s moved from %s to %s in %s; writes paused for at least %s, and then still waited for a replica.",
			s.HostGroup, from, to, view.Millis(s.TotalMS), view.Millis(s.BlackoutMS))
	case s.State == StateDone && s.OutageMS > 0:
		return fmt.Sprintf("Done: the primary of %s moved from %s to %s in %s; the whole outage lasted %s.", s.HostGroup, from, to, view.Millis(s.TotalMS), view.Outage(s))
	case s.State == StateDone && s.BlackoutMS > 0 && s.Kind == api.KindFailover:
		return fmt.Sprintf("Done: the primary of %s moved from %s to %s in %s; clients also waited from the failure until the request.",
			s.HostGroup, from, to, view.Millis(s.TotalMS))
	case s.State == StateDone && s.BlackoutMS > 0:
		return fmt.Sprintf("Done: the primary of %s moved from %s to %s in %s; writes were held for at most %s.", s.HostGroup, from, to, view.Millis(s.TotalMS), view.Millis(s.BlackoutMS))
	case s.State == StateDone:
		return fmt.Sprintf("Done: the primary of %s moved from %s to %s in %s.", s.HostGroup, from, to, view.Millis(s.TotalMS))
	case s.State == stateSuperseded:
		return fmt.Sprintf("Superseded: the primary of %s was given to %s, but that was lost before it took writes; %s.", s.HostGroup, to, strings.TrimSuffix(s.Error, "."))
	}
	return fmt.Sprintf("Not done (%s): %s. The primary of %s did not move by this switch: it was %s.", s.State, strings.TrimSuffix(Why(s), "."), s.HostGroup, from)
}

// newRole is what a group becomes by the kinds of switches that keep its primary.
var newRole = map[string]string{fsm.KindDemote: "standby", fsm.KindPromote: "main site"}

func roleVerdict(s *api.Switch) string {
	switch role := newRole[s.Kind]; {
	case s.Open:
		return strings.TrimSuffix(fmt.Sprintf("In progress (%s): %s becomes the %s. %s.", s.State, s.HostGroup, role, s.Progress), " .")
	case s.State == StateDone:
		return fmt.Sprintf("Done: %s became the %s in %s, and keeps its primary %s.", s.HostGroup, role, view.Millis(s.TotalMS), s.From)
	case s.State == stateSuperseded:
		return fmt.Sprintf("Superseded: %s became the %s, and then lost its primary; %s.", s.HostGroup, role, strings.TrimSuffix(s.Error, "."))
	}
	return fmt.Sprintf("Not done (%s): %s. The role of %s did not change by this switch.", s.State, strings.TrimSuffix(Why(s), "."), s.HostGroup)
}

// destination names the new primary, unless a failover has yet to choose it.
func destination(s *api.Switch) string {
	if s.Provisional {
		return "the best replica, chosen once all have stopped receiving"
	}
	return place(s.ToIndex, s.To)
}

// choiceText says why the keepers chose a failover's new primary.
func choiceText(t *text.Writer, s *api.Switch) {
	if s.Choice != "" {
		t.Line("The keepers chose %s: %s.", place(s.ToIndex, s.To), s.Choice)
	}
}

// place is a server's address, or its index if the record has none.
func place(index int, address string) string {
	if address == "" {
		return fmt.Sprintf("index %d", index)
	}
	return address
}

// switchText shows a switch record, summary first.
func switchText(t *text.Writer, s *api.Switch) {
	style := text.Plain
	if !s.Open {
		style = StateCell(s).Style
	}
	t.Marked(style, "%s", printer.PlainWords(Verdict(s)))
	choiceText(t, s)
	storyText(t, s)
	t.Line("")
	blackout := ""
	if s.BlackoutMS > 0 {
		blackout = view.Millis(s.BlackoutMS) + " without writes, from stopping to recovering"
		if s.CommitsWaited {
			blackout = "at least " + blackout
		}
		if s.OutageMS > 0 {
			blackout += "; " + view.Outage(s) + " since the old primary last answered"
		} else if s.Kind == api.KindFailover {
			blackout += "; the outage also includes the detection and the vote"
		}
	}
	fenced := ""
	switch s.Fenced {
	case api.FencedConfirmed:
		fenced = "its agent confirmed that it is read-only"
	case api.FencedDead:
		fenced = "its agent confirmed that the server's process is gone"
	case api.LeaseOut:
		fenced = "not reached: its lease must be over"
	}
	t.Fields("switch", s.ID, "group", s.HostGroup, "cluster", s.Cluster,
		"kind", s.Kind, "requested by", s.RequestedBy, "reason", s.Reason,
		"from", place(s.FromIndex, s.From), "to", destination(s),
		"generation", fmt.Sprint(s.Generation), "supersedes", s.Supersedes, "policy", s.Policy, "state", s.State,
		"old primary", fenced, "may be lost", s.MayBeLost,
		"took", view.Millis(s.TotalMS), "blackout", blackout, "acknowledged", AckText(s))
	t.Title("STEPS (UTC)")
	stepTable(t, s)
	if len(s.Checks) > 0 {
		t.Title(checksTitle(s.Checks))
		checkTable(t, s.Checks)
	}
	if s.VoteRule != "" || len(s.Votes) > 0 {
		t.Title("VOTES")
		t.Line("rule: %s", cmp.Or(s.VoteRule, "-"))
		if len(s.Votes) > 0 {
			voteTable(t, s.Votes)
		}
	}
	if len(s.Proxies) > 0 {
		t.Title("PROXIES")
		rows := make([][]any, 0, len(s.Proxies))
		for _, p := range s.Proxies {
			rows = append(rows, []any{p.Proxy, p.How, p.Note})
		}
		t.Table([]string{"PROXY", "WRITES NO MORE", "NOTE"}, rows)
	}
	if len(s.Replicas) > 0 {
		t.Title("WHAT THE REPLICAS HAD RECEIVED")
		var sets []string
		for _, r := range s.Replicas {
			sets = append(sets, r.Received)
		}
		common, rows := describe.CommonOf(sets...), make([][]any, 0, len(s.Replicas))
		for _, r := range s.Replicas {
			stopped := text.Cell{Text: "no", Style: text.Bad}
			if r.Stopped {
				stopped = text.Cell{Text: "yes", Style: text.Good}
			}
			rows = append(rows, []any{r.Address, stopped, common.Cell(r.Received), r.Note})
		}
		t.Table([]string{"REPLICA", "RECEIVES NO MORE", "GTID", "NOTE"}, rows)
		common.Explain(t)
	}
	if s.Position != nil {
		t.Title("WHERE THE OLD PRIMARY STOPPED")
		describe.Binlog(t, s.Position)
	}
	if len(s.Hooks) > 0 {
		t.Title("HOOKS")
		hookTable(t, s.Hooks)
	}
}

// took formats a step's duration, or "" for a running step.
func took(ms float64) string {
	if ms <= 0 {
		return ""
	}
	return view.Millis(ms)
}

func stepTable(t *text.Writer, s *api.Switch) {
	rows := make([][]any, 0, len(s.Steps))
	for i, step := range s.Steps {
		rows = append(rows, []any{text.Clock(step.Time), step.State, took(step.TookMS), heldCell(s.Steps, i, s.Supersedes), step.Term, step.Note})
	}
	t.Table([]string{"TIME", "STEP", "TOOK", "WRITES", "TERM", "OUTCOME"}, rows)
}

func checkTable(t *text.Writer, checks []api.Check) {
	rows := make([][]any, 0, len(checks))
	for _, c := range checks {
		result := text.Cell{Text: "ok", Style: text.Good}
		if !c.OK {
			result = text.Cell{Text: "FAILED", Style: text.Bad}
		}
		rows = append(rows, []any{phrase.CheckTitle(c.Rule), result, c.Input, printer.PlainWords(c.Detail)})
	}
	t.Table([]string{"RULE", "VERDICT", "INPUT", "DETAIL"}, rows)
}

func voteTable(t *text.Writer, votes []api.SwitchVote) {
	rows := make([][]any, 0, len(votes))
	for _, v := range votes {
		vote := text.Cell{Text: "no", Style: text.Plain}
		switch {
		case v.NoAnswer != "":
			vote = text.Cell{Text: "none", Style: text.Weak}
		case v.Vote:
			vote = text.Cell{Text: "yes", Style: text.Good}
		}
		last := "never"
		if v.LastSuccess != nil {
			last = text.Clock(*v.LastSuccess)
		}
		if v.NoAnswer != "" {
			rows = append(rows, []any{v.Proxy, vote, "", "", "", printer.PlainWords(v.NoAnswer)})
			continue
		}
		rows = append(rows, []any{v.Proxy, vote, last, v.Failures, text.YesNo(v.TargetReachable), printer.PlainWords(v.Error)})
	}
	t.Table([]string{"PROXY", "VOTE", "LAST REACHED PRIMARY (UTC)", "FAILED PROBES", "REACHES TARGET", "ERROR"}, rows)
}
