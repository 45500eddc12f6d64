package drill

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// Trial returns a check on the host of the datasource at address. Its error is a failure, because reaching that host is what
// the check tries. of is one of the api.Trial constants.
func Trial(of, address, input string, try func(context.Context) ([]api.Finding, error)) Check {
	return Check{Name: of + " " + address, Of: of, Address: address, Input: input, Try: try}
}

// Report sums the results up for the leader. It leaves out a trial whose outcome is unknown, and the leader misses it.
func (s *Schedule) Report() *api.Rehearsal {
	report := &api.Rehearsal{Findings: append(lostAddress(), failingNames()...), Rested: s.rested()}
	for _, r := range s.Results() {
		if !r.Began.IsZero() {
			report.AgeMS = max(report.AgeMS, time.Since(r.Began).Milliseconds())
		}
		switch {
		case r.Of == "":
			report.Findings = append(report.Findings, r.Findings...)
			if r.Unknown != nil {
				report.Unknown = append(report.Unknown, r.Name+": "+r.Unknown.Error())
			}
		case !errors.Is(r.Unknown, ErrNotYet) && !errors.Is(r.Unknown, ErrOutdated):
			report.Trials = append(report.Trials, trialOf(r))
		}
	}
	return report
}

func trialOf(r Result) api.Trial {
	t := api.Trial{Of: r.Of, Address: r.Address}
	switch {
	case r.Unknown != nil:
		t.Error = r.Unknown.Error()
	case len(r.Findings) > 0:
		t.Error, t.Remedy, t.Commands = r.Findings[0].Text, r.Findings[0].Remedy, r.Findings[0].Commands
	}
	return t
}
