package switches

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/transport/api"
)

// Choice is the new primary of a planned switch.
type Choice struct {
	// DryRun is of the chosen replica, or of the best one if none passes. Its code is NoCandidate if none may be tried.
	DryRun *api.SwitchDryRunAnswer
	// PassedOver names other replicas, each with what is wrong with it.
	PassedOver []string
}

// Choose takes the first replica in the keepers' ranking whose dry run passes. Every command that moves a running primary
// chooses here. If among is not nil, it lists the only servers that may be chosen.
func Choose(ctx context.Context, a *app.App, g api.Group, request api.SwitchStartRequest, among []string) (Choice, error) {
	runs := dryRuns{app: a, group: g, request: request, done: map[int]*api.SwitchDryRunAnswer{}}
	ranking, err := runs.ranking(ctx)
	if err != nil {
		return Choice{}, err
	}
	ranking = slices.DeleteFunc(ranking, func(c api.SwitchCandidate) bool { return among != nil && !slices.Contains(among, c.Address) })
	var best *api.SwitchDryRunAnswer
	for i := range ranking {
		c := &ranking[i]
		c.Chosen = false
		if c.Excluded != "" || best != nil && best.Would {
			continue
		}
		found, err := runs.to(ctx, c.Address)
		if err != nil {
			return Choice{}, err
		}
		// These refusals are not about the replica. If one ended just now, the next dry run would promote a worse replica.
		if found.Code == api.TooFrequent || found.Code == api.SwitchInProgress {
			return Choice{DryRun: found}, nil
		}
		if best == nil || found.Would {
			best = found
		}
		c.Chosen, c.Excluded = found.Would, found.Error
	}
	if best == nil {
		best = runs.noCandidate()
	}
	best.Candidates = ranking
	return Choice{DryRun: best, PassedOver: objections(ranking, best.Error)}, nil
}

// Refusal says why no replica was chosen.
func (c Choice) Refusal() string {
	return strings.Join(append([]string{c.DryRun.Error}, c.PassedOver...), "; ")
}

// objections leaves out the one that the caller reports itself.
func objections(ranking []api.SwitchCandidate, reported string) (list []string) {
	for _, c := range ranking {
		if why := cmp.Or(c.Excluded, c.Drawback); why != "" && why != reported && !c.Chosen {
			list = append(list, c.Address+": "+why)
		}
	}
	return list
}

// dryRuns asks at most once for each replica.
type dryRuns struct {
	app     *app.App
	group   api.Group
	request api.SwitchStartRequest
	done    map[int]*api.SwitchDryRunAnswer // by the candidate's index
}

func (d *dryRuns) ranking(ctx context.Context) ([]api.SwitchCandidate, error) {
	first, err := d.toIndex(ctx, api.AnyIndex)
	if err != nil {
		return nil, err
	}
	if len(first.Candidates) == 0 {
		return d.rankForOldKeepers(ctx)
	}
	d.done[first.ToIndex] = first
	ranking := first.Candidates
	first.Candidates = nil
	return ranking, nil
}

func (d *dryRuns) to(ctx context.Context, address string) (*api.SwitchDryRunAnswer, error) {
	for _, m := range d.group.Datasources {
		if m.Address == address {
			return d.toIndex(ctx, m.Index)
		}
	}
	return nil, api.Errorf(api.Conflict, "%s has just been added to host group %s: run the command again", address, d.group.Name)
}

func (d *dryRuns) toIndex(ctx context.Context, index int) (found *api.SwitchDryRunAnswer, err error) {
	if d.done[index] == nil {
		d.request.ToIndex = index
		d.done[index], err = askDryRun(ctx, d.app, d.request)
	}
	return d.done[index], err
}

func (d *dryRuns) noCandidate() *api.SwitchDryRunAnswer {
	return &api.SwitchDryRunAnswer{
		HostGroup: d.group.Name, Kind: api.KindPlanned, FromIndex: d.group.Writable, From: d.group.Primary, ToIndex: api.AnyIndex,
		Code: api.NoCandidate, Error: "no replica of " + d.group.Name + " may become the primary",
		Checks: []api.Check{}, Automatic: d.done[api.AnyIndex].Automatic,
	}
}
