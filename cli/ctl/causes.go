package ctl

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// errLeaderUnreachable means that a keeper follows a leader which this host cannot reach.
var errLeaderUnreachable = errors.New("the leader is not reachable from here")

// unreachableLeader returns an errLeaderUnreachable if the keepers' answers show one, and otherwise nil.
func (fr fleetReader) unreachableLeader(ctx context.Context, members []member) error {
	follows := func(n node) bool {
		return n.Reachable && n.Status.State == "follower" && n.Status.Ready && n.Status.Leader.Address != ""
	}
	nodes := each(members, func(m member) node { return m.node })
	i := slices.IndexFunc(nodes, follows)
	if i < 0 || slices.ContainsFunc(nodes, func(n node) bool { return n.Reachable && n.Status.State == "leader" }) {
		return nil
	}
	follower, hint := nodes[i], nodes[i].Status.Leader
	tried := slices.DeleteFunc(nodes, func(n node) bool { return n.Endpoint != hint.Address })
	if len(tried) == 0 {
		var err error
		if tried, err = fr.askNodes(ctx, []string{hint.Address}); err != nil {
			return nil
		}
	}
	leader := tried[0]
	switch {
	case leader.refusal != nil, leader.Reachable && leader.Status.MemberID == hint.ID:
		return nil
	case leader.Reachable:
		leader.Error = "keeper " + leader.Status.Name + " answers there"
	}
	// A follower names a dead leader until its heartbeat timeout, which may have passed meanwhile.
	if again, err := fr.askNodes(ctx, []string{follower.Endpoint}); err != nil || !follows(again[0]) || again[0].Status.Leader != hint {
		return nil
	}
	return &exitError{code: ExitUnreachable, api: api.NotLeader,
		err: fmt.Errorf("%w: keeper %s follows it at %s, where this host gets: %s", errLeaderUnreachable, follower.Status.Name, hint.Address, leader.Error)}
}

// explainRedirect adds the cause to the error of a command that was sent on to a leader which it cannot reach.
func (a *app) explainRedirect(ctx context.Context, failure error) error {
	if failure == nil || codeOf(failure) != api.NotLeader || errors.Is(failure, errLeaderUnreachable) || ctx.Err() != nil {
		return failure
	}
	if members, err := a.reader().askMembers(ctx, nil); err == nil {
		if cause := a.reader().unreachableLeader(ctx, members); cause != nil {
			return &exitError{code: exitOf(failure), api: api.NotLeader, err: fmt.Errorf("%w (%w)", cause, failure)}
		}
	}
	return failure
}

// explainPlanned adds the finding about a dead primary to the error of a planned switch, which needs a running one.
func (a *app) explainPlanned(ctx context.Context, group string, failure error) error {
	if exit := exitOf(failure); exit != ExitRefused && exit != ExitFailed || passing(failure) || ctx.Err() != nil {
		return failure
	}
	var cluster api.ClusterViewAnswer
	if a.read(ctx, api.ClusterView, struct{}{}, &cluster) != nil {
		return failure // it matters more than the failed read
	}
	for _, f := range cluster.Findings {
		if (f.Kind == string(finding.PrimaryDown) || f.Kind == string(finding.PrimaryEmpty)) && f.Group == group {
			return fmt.Errorf("%w\nA switchover needs a working primary, and %s", failure, finding.Lines([]api.Finding{f})[0])
		}
	}
	return failure
}
