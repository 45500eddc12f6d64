package connection

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/transport/api"
)

// UnreachableLeader returns an exit.ErrLeaderUnreachable if the keepers' answers show one, and otherwise nil.
func (fr Reader) UnreachableLeader(ctx context.Context, members []Member) error {
	follows := func(n Node) bool {
		return n.Reachable && n.Status.State == "follower" && n.Status.Ready && n.Status.Leader.Address != ""
	}
	nodes := lists.Map(members, func(m Member) Node { return m.Node })
	i := slices.IndexFunc(nodes, follows)
	if i < 0 || slices.ContainsFunc(nodes, func(n Node) bool { return n.Reachable && n.Status.State == "leader" }) {
		return nil
	}
	follower, hint := nodes[i], nodes[i].Status.Leader
	tried := slices.DeleteFunc(nodes, func(n Node) bool { return n.Endpoint != hint.Address })
	if len(tried) == 0 {
		var err error
		if tried, err = fr.AskNodes(ctx, []string{hint.Address}); err != nil {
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
	if again, err := fr.AskNodes(ctx, []string{follower.Endpoint}); err != nil || !follows(again[0]) || again[0].Status.Leader != hint {
		return nil
	}
	return &exit.Error{Code: exit.Unreachable, API: api.NotLeader,
		Err: fmt.Errorf("%w: keeper %s follows it at %s, where this host gets: %s", exit.ErrLeaderUnreachable, follower.Status.Name, hint.Address, leader.Error)}
}

// explainRedirect adds the cause to the error of a command that was sent on to a leader which it cannot reach.
func (c *Conn) explainRedirect(ctx context.Context, failure error) error {
	if failure == nil || exit.APICode(failure) != api.NotLeader || errors.Is(failure, exit.ErrLeaderUnreachable) || ctx.Err() != nil {
		return failure
	}
	if members, err := c.Reader().AskMembers(ctx, nil); err == nil {
		if cause := c.Reader().UnreachableLeader(ctx, members); cause != nil {
			return &exit.Error{Code: exit.Of(failure), API: api.NotLeader, Err: fmt.Errorf("%w (%w)", cause, failure)}
		}
	}
	return failure
}
