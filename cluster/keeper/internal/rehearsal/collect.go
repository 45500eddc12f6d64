package rehearsal

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/rpc"
)

// askEvery is the longest pause between two questions to another keeper.
const askEvery = time.Second

// Lead implements feature.Feature. It asks the other keepers for their results.
func (r *Runner) Lead(ctx context.Context, _ uint64) {
	others := drill.New(min(r.Every, askEvery), r.questions, func() bool { return false })
	r.answers.reset()
	r.others.Store(others)
	defer r.others.Store(nil)
	others.Run(ctx)
}

func (r *Runner) rests() bool { return r.Rests != nil && r.Rests() }

// Rested reports whether a keeper's results may be older than at the full rate.
func (r *Runner) Rested() bool {
	r.own.Rest(r.rests())
	return r.own.Report().Rested || r.answers.rested()
}

// questions has one check for each other keeper. It also passes the leader's choice of a rest to its own checks.
func (r *Runner) questions() (list []drill.Check) {
	r.own.Rest(r.rests())
	for _, m := range r.Env.Members() {
		if name := cmp.Or(m.Name, m.Address); m.ID != r.Env.MemberID() {
			list = append(list, drill.Check{Name: name, Input: m.Address, Try: func(ctx context.Context) ([]api.Finding, error) {
				return r.ask(ctx, name, m)
			}})
		}
	}
	return list
}

func (r *Runner) ask(ctx context.Context, name string, m api.Member) ([]api.Finding, error) {
	var theirs api.Rehearsal
	err := rpc.Call(ctx, rpc.To(r.Env.CallAt, m.Address), api.KeeperRehearsal, nil, question{Rest: r.rests()}, &theirs)
	if errors.Is(err, api.ErrUnknownRequest) {
		r.answers.heard(m.ID, nil)
		return []api.Finding{finding.RehearsalMissing.About(name, "keeper %s is too old for readiness checks, so its disk, its routes and its hooks are untried", name)}, nil
	}
	if err != nil {
		r.answers.lost(m.ID)
		return nil, err
	}
	r.answers.heard(m.ID, &theirs)
	findings := worded(name, &theirs)
	if mine := r.report().Hooks; !slices.Equal(mine, theirs.Hooks) {
		findings = append(findings, finding.KeeperSettingsDiffer.About(name,
			"keeper %s has other hooks (%s) than the leader (%s), so an election changes which hooks run",
			name, cmp.Or(strings.Join(theirs.Hooks, ", "), "none"), cmp.Or(strings.Join(mine, ", "), "none")))
	}
	if theirs.LeaseMS != r.Lease.Milliseconds() { // R2
		findings = append(findings, finding.KeeperSettingsDiffer.About(name,
			"keeper %s has a lease of %s and the leader of %s, so a new leader may not outwait its predecessor's leases",
			name, time.Duration(theirs.LeaseMS)*time.Millisecond, r.Lease))
	}
	return findings, nil
}

// Findings returns what all keepers have found, and what is unknown. Only the leader knows of the others.
func (r *Runner) Findings() []api.Finding {
	findings := worded(r.Env.Name(), r.report())
	if others := r.others.Load(); others != nil {
		for _, result := range others.Results() {
			switch err := result.Unknown; {
			case err == nil:
				findings = append(findings, result.Findings...)
			case errors.Is(err, drill.ErrNotYet), errors.Is(err, drill.ErrOutdated):
				findings = append(findings, finding.RehearsalUnknown.About(result.Name,
					"keeper %s has not told the leader whether it could lead: %v", result.Name, err))
			default:
				findings = append(findings, finding.KeeperUnreachable.About(result.Name, "keeper %s does not answer the leader: %v", result.Name, err))
			}
		}
	}
	return findings
}

// worded adds a keeper's name to its findings.
func worded(name string, report *api.Rehearsal) (findings []api.Finding) {
	for _, f := range report.Findings {
		f.Subject, f.Text = cmp.Or(f.Subject, name), "keeper "+name+": "+f.Text
		findings = append(findings, f)
	}
	if len(report.Unknown) > 0 {
		findings = append(findings, finding.RehearsalUnknown.About(name, "keeper %s could not check %s", name, strings.Join(report.Unknown, "; ")))
	}
	return findings
}
