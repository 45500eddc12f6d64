package proxy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// doors are agents that refuse the login at one address.
type doors struct {
	lenders
	shut string
}

func (d *doors) Try(_ context.Context, address string) (api.HelloAnswer, error) {
	if address == d.shut {
		return api.HelloAnswer{}, errors.New("not the token")
	}
	return api.HelloAnswer{}, nil
}

func TestRehearsal(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := up(t)
		finds := func(want ...string) {
			t.Helper()
			var got []string
			for _, c := range r.checks() {
				findings, err := c.Try(t.Context())
				if err != nil {
					got = append(got, fmt.Sprint(c.Address, ": ", err))
				}
				for _, f := range findings {
					got = append(got, f.Kind)
				}
			}
			if !slices.EqualFunc(got, want, strings.Contains) {
				t.Errorf("%q, want %q", got, want)
			}
		}
		finds() // without failsafe the proxy needs no token
		ok(t, r.hear(withFailsafe(grant(r.state().Stamp, 0, 0, addrA, true))))
		finds("--lend-token-ref", "--lend-token-ref")
		r.Reach(&doors{shut: "agent-b:1"})
		finds(addrB + ": not the token")
		r.Reach(&doors{})
		ok(t, os.RemoveAll(r.cfg.DataDir))
		finds("proxy-disk")
	})
}

// pools is a data plane that has no limits except its pools.
type pools []mysql.PoolStats

func (pools) LimitsReached() []string    { return nil }
func (p pools) Pools() []mysql.PoolStats { return p }

func TestFullPoolIsAFinding(t *testing.T) {
	busy := mysql.PoolStats{HostGroup: "users", Address: addrB, Limit: 9, Open: 9, Waiting: 3}
	if got := tryLimits(pools{busy}); got != nil {
		t.Errorf("a pool that refuses nobody: %+v", got)
	}
	got := tryLimits(pools{{HostGroup: "orders", Address: addrA, Limit: 7, Full: true}, busy})
	if len(got) != 1 || got[0].Kind != "pool-full" || !strings.HasSuffix(got[0].Text, "host group orders at "+addrA+" (max_conn 7)") {
		t.Errorf("a full pool: %+v", got)
	}
}
