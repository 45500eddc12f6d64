package drill

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// dialer is a daemon's transport.Client.
type dialer interface {
	Try(ctx context.Context, address string) (api.HelloAnswer, error)
	Endpoints() []string
}

// Routes returns the checks that a proxy or an agent could follow any keeper that leads next. link is its link to the keepers.
// Only a link with the methods of transport.Client can try routes, and the leader misses the trials of any other.
func Routes(link any, voters []api.Voter) []Check {
	list := KeeperTrials(link, voters, "")
	if d, able := link.(dialer); able && len(voters) > 2 { // fewer keepers elect no leader without the old one
		list = append(list, Check{Name: "its --keepers", Input: fmt.Sprint(voters, d.Endpoints()), Try: func(ctx context.Context) ([]api.Finding, error) {
			return unlisted(ctx, d, voters), nil
		}})
	}
	return list
}

// KeeperTrials returns a trial for each voter but the one with the id self. link is as for [Routes].
// A keeper, which gives its id, needs each voter's own address. Other daemons also get there through their endpoints.
func KeeperTrials(link any, voters []api.Voter, self string) (list []Check) {
	d, able := link.(dialer)
	for _, v := range voters {
		if !able || v.ID == self {
			continue
		}
		list = append(list, Trial(api.TrialKeeper, v.Address, v.ID, func(ctx context.Context) ([]api.Finding, error) {
			err := greet(ctx, d, v.Address, v)
			if err != nil && self == "" && slices.ContainsFunc(aliases(d, voters), func(a string) bool { return greet(ctx, d, a, v) == nil }) {
				err = nil
			}
			return nil, withDetour(link, v, err)
		}))
	}
	return list
}

// shortDetour is how long a follower may relay a daemon's connection before the broken route to the leader is reported.
const shortDetour = time.Minute

// relayed is a transport.Client, whose connection to the leader may lead through a follower.
type relayed interface {
	Detour() (leaderID, follower string, since time.Time)
}

// withDetour revises the failed trial of a keeper that the daemon reaches through a follower.
func withDetour(link any, v api.Voter, err error) error {
	r, able := link.(relayed)
	if err == nil || !able {
		return err
	}
	switch leader, follower, since := r.Detour(); {
	case leader != v.ID:
		return err
	case time.Since(since) < shortDetour:
		return nil
	default:
		return fmt.Errorf("keeper %s relays the connection, because the direct route fails: %w", follower, err)
	}
}

// greet wants one of some keepers to answer at address.
func greet(ctx context.Context, d dialer, address string, wanted ...api.Voter) error {
	answer, err := d.Try(ctx, address)
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err // without the local port, which differs each time
	}
	if err == nil && !slices.ContainsFunc(wanted, func(v api.Voter) bool { return v.ID == answer.MemberID }) {
		return fmt.Errorf("another keeper answers there: %.64s", answer.Name)
	}
	return err
}

// aliases returns the endpoints that are no keeper's own address, such as names or balancers.
func aliases(d dialer, voters []api.Voter) []string {
	return slices.DeleteFunc(d.Endpoints(), func(e string) bool {
		return slices.ContainsFunc(voters, func(v api.Voter) bool { return v.Address == e })
	})
}

// unlisted finds a daemon that knows only one keeper, or none. A daemon forgets the leader that it loses, and asks its
// endpoints for the next. An alias that answers may stand for several keepers, so it passes.
func unlisted(ctx context.Context, d dialer, voters []api.Voter) []api.Finding {
	endpoints, named := d.Endpoints(), 0
	for _, v := range voters {
		if slices.Contains(endpoints, v.Address) {
			named++
		}
	}
	if named > 1 || slices.ContainsFunc(aliases(d, voters), func(a string) bool { return greet(ctx, d, a, voters...) == nil }) {
		return nil
	}
	return []api.Finding{finding.KeepersUnlisted.New("its --keepers (%s) leads to %d of the %d keepers, so it may not find the next leader",
		strings.Join(endpoints, ", "), named, len(voters))}
}
