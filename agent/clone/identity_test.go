package clone

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

func TestWhoReachesADonor(t *testing.T) {
	fleet, err := trust.NewAuthority("shop")
	must(t, err)
	foreign, err := trust.NewAuthority("blog")
	must(t, err)
	holder := func(ca *trust.Authority, role, name string, mode api.TrustMode) *trust.Holder {
		h := trust.New()
		must(t, h.Certify(ca, api.Identity{Role: role, Name: name, Datasource: name + ":3306"}, mode))
		return h
	}
	agent := func(name string, mode api.TrustMode) *trust.Holder { return holder(fleet, api.RoleAgent, name, mode) }
	const mixed, closed = api.TrustMixed, api.TrustClosed
	thief, wary := agent("b", closed), agent("a", closed)
	stolen, _ := thief.Identity()
	roster := wary.Roster()
	roster.Version, roster.Revoked = 1, []string{stolen.Key}
	must(t, wary.SetRoster(roster))
	token := func() (string, error) { return "token", nil }

	for name, c := range map[string]struct {
		donor     *Donor
		recipient Config
		clone     string // empty: a trial
		want      string // in the error
	}{
		"certificates":           {&Donor{Trust: agent("a", closed)}, Config{Trust: agent("b", closed)}, "", ""},
		"no permit":              {&Donor{Trust: agent("a", closed)}, Config{Trust: agent("b", closed)}, "c1", "no permit for c1 of b:3306"},
		"no way round a permit":  {&Donor{Trust: agent("a", mixed), Token: token}, Config{Trust: agent("b", mixed), Token: token}, "c1", "no permit"},
		"an unenrolled donor":    {&Donor{Token: token}, Config{Trust: agent("b", mixed), Token: token}, "", ""},
		"an unenrolled caller":   {&Donor{Trust: agent("a", mixed), Token: token}, Config{Token: token}, "", ""},
		"a token when closed":    {&Donor{Trust: agent("a", closed), Token: token}, Config{Token: token}, "c1", "--clone-donate-outside"},
		"an outside recipient":   {&Donor{Trust: agent("a", closed), Token: token, Outside: true}, Config{Token: token}, "", ""},
		"no fall back in closed": {&Donor{Token: token}, Config{Trust: agent("b", closed), Token: token}, "", "needs a join file"},
		"a donor without token":  {&Donor{Trust: agent("a", mixed)}, Config{Token: token}, "", "it has no clone token"},
		"nothing to show":        {&Donor{Token: token}, Config{}, "", "give it a join file"},
		"another donor":          {&Donor{Trust: agent("c", mixed), Token: token}, Config{Trust: agent("b", mixed), Token: token}, "", "in the place of a:3306"},
		"another fleet":          {&Donor{Trust: holder(foreign, api.RoleAgent, "a", mixed), Token: token}, Config{Trust: agent("b", mixed), Token: token}, "", "(110)"},
		"a proxy":                {&Donor{Trust: agent("a", closed)}, Config{Trust: holder(fleet, api.RoleProxy, "b", closed)}, "c1", "only agents"},
		"a revoked agent":        {&Donor{Trust: wary}, Config{Trust: thief}, "c1", "(111)"},
	} {
		t.Run(name, func(t *testing.T) {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			must(t, err)
			c.donor.Permit = func(_ context.Context, id, recipient string) error {
				return fmt.Errorf("no permit for %s of %s", id, recipient)
			}
			var serving sync.WaitGroup
			t.Cleanup(serving.Wait)
			serving.Go(func() { _ = c.donor.Serve(t.Context(), listener) }) // ends with the test
			l, err := c.recipient.reach(t.Context(), api.Peer{Address: "a:3306", Listen: listener.Addr().String()}, c.clone)
			if err == nil && c.clone != "" {
				_, _, err = l.receive(kindOffer)
			}
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}
