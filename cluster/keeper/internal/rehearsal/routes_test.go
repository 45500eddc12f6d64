package rehearsal_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper"
	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/wire"
)

// firewalled is a keeper's client, whose trials fail on one route. Raft is not affected.
type firewalled struct {
	*transport.Client
	name string
	cut  *atomic.Value // "NAME ADDRESS", or only the address, which no request reaches then
}

var errNoRoute = errors.New("no route")

func (f firewalled) Try(ctx context.Context, address string) (api.HelloAnswer, error) {
	if cut := f.cut.Load(); cut == f.name+" "+address || cut == address {
		return api.HelloAnswer{}, errNoRoute
	}
	return f.Client.Try(ctx, address)
}

func (f firewalled) CallAt(ctx context.Context, address, name string, meta wire.Meta, body []byte) (*wire.Response, error) {
	if f.cut.Load() == address {
		return nil, errNoRoute
	}
	return f.Client.CallAt(ctx, address, name, meta, body)
}

// A broken route between two followers is a finding. A keeper that nobody reaches has one finding.
func TestRouteBetweenFollowers(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		var cut atomic.Value
		g := keepertest.Start(t, 3, func(c *keeper.Config) {
			c.Peer, c.RehearseEvery = firewalled{c.Peer.(*transport.Client), c.Group.Status().Name, &cut}, drill.MinEvery
		})
		finds := func(route string, want ...string) {
			t.Helper()
			cut.Store(route)
			keepertest.Eventually(t, "the findings are "+strings.Join(want, ", "), func() bool {
				var view api.ClusterViewAnswer
				return g.Ask(api.ClusterView, struct{}{}, &view) == nil && slices.Equal(problems(view), want)
			})
		}
		finds("")
		leader := g.Leader()
		followers := slices.DeleteFunc(slices.Clone(g.Members), func(m *keepertest.Member) bool { return m == leader })
		from, to := followers[0], followers[1]
		finds(from.Name+" "+to.Address, "keeper-route-broken "+to.Name)
		finds(to.Address, "keeper-unreachable "+to.Name)
		finds("")
	})
}
