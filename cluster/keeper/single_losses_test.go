package keeper

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestServersWhoseLossStopsWrites(t *testing.T) {
	for name, c := range map[string]struct {
		document string
		two      bool
		want     []string
	}{
		"three servers":         {autoDocument(""), false, nil},
		"no automatic failover": {plainDocument, false, []string{db0}},
		"two servers":           {autoDocument(""), true, []string{db0, db1}},
		"two with write_alone":  {autoDocument("  write_alone: true\n"), true, nil},
		"two under available":   {autoDocument("  policy: available\n"), true, nil},
	} {
		t.Run(name, func(t *testing.T) {
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, c.document, steady)
				if c.two {
					f.push(api.ConfigPushRequest{Content: strings.Replace(c.document, ", "+db2, "", 1)})
				}
				var view api.ClusterViewAnswer
				f.must(api.ClusterView, struct{}{}, &view)
				g := view.Groups[0]
				named := slices.EqualFunc(g.SingleLosses, c.want, func(l api.SingleLoss, address string) bool { return l.Name == address })
				if spare := slices.Contains(g.Protections, api.Protection{Name: "spare server", Has: true}); !named || spare != (c.want == nil) {
					t.Errorf("%+v, %+v", g.SingleLosses, g.Protections)
				}
			})
		})
	}
}
