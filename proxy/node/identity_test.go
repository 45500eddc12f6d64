package node

import (
	"errors"
	"fmt"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/tunnel"
)

func (r *rig) authority() *trust.Authority {
	ca, err := trust.NewAuthority("shop")
	r.must(err)
	return ca
}

// enrolled gives a node the identity name. An empty mode gives it none.
func (r *rig) enrolled(ca *trust.Authority, name string, mode api.TrustMode) func(*Config) {
	return func(cfg *Config) {
		cfg.Trust = trust.New()
		if mode != "" {
			r.must(cfg.Trust.Certify(ca, api.Identity{Role: api.RoleNode, Name: name}, mode))
		}
	}
}

func TestNodesReachEachOtherInEveryMode(t *testing.T) {
	for _, modes := range [][2]api.TrustMode{{api.TrustMixed, ""}, {"", api.TrustMixed}, {api.TrustMixed, api.TrustClosed}} {
		for _, plain := range []bool{false, true} {
			t.Run(fmt.Sprint(modes, plain), func(t *testing.T) {
				r := newRig(t)
				ca, anybody := r.authority(), func(cfg *Config) { cfg.RegisterAnybody = true }
				from, to := r.node("a", r.enrolled(ca, "a", modes[0])), r.node("b", r.enrolled(ca, "b", modes[1]), anybody)
				listener, _ := r.pair(from, to, plain) // both clients pin the nodes' own keys
				r.finish(listener.open("echo", "", plain))
				if modes[1] != api.TrustClosed {
					return
				}
				id, _ := from.cfg.Trust.Identity()
				roster := to.cfg.Trust.Roster()
				roster.Version, roster.Revoked = 1, []string{id.Key}
				r.must(to.cfg.Trust.SetRoster(roster))
				if _, err := listener.open("echo", "", plain); err == nil {
					t.Error("a revoked node has opened a stream")
				}
			})
		}
	}
}

func TestClosedNodeRefuses(t *testing.T) {
	r := newRig(t)
	ca := r.authority()
	closed := r.node("a", r.enrolled(ca, "a", api.TrustClosed))
	for _, other := range []testNode{r.node("unenrolled"), r.node("impostor", r.enrolled(ca, "b", api.TrustClosed)), r.node("foreign", r.enrolled(r.authority(), "foreign", api.TrustMixed))} {
		for _, way := range [][2]testNode{{other, closed}, {closed, other}} {
			from, to := way[0], way[1].dir.Node(way[1].cfg.ID)
			hello := tunnel.Hello{Type: tunnel.ConnectionNode, TerminalID: from.cfg.ID}.Encode()
			if conn, err := stream.Dial(t.Context(), to.ServiceAddr, from.credentials.toward(to), hello, nil); err == nil {
				conn.Close()
				t.Errorf("%s got a connection to %s", from.cfg.ID, to.NodeID)
			}
		}
	}
	if err := r.dial(closed).call(tunnel.Register, nil, struct{}{}, nil); !errors.Is(err, api.ErrUnauthenticated) {
		t.Errorf("a registration without a token: %v", err)
	}
}
