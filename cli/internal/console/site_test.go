package console

import (
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestStandbyShowsItsPossibleLoss(t *testing.T) {
	f := newFake(1)
	g := &f.view.Groups[0]
	g.Site = &api.Site{SiteRole: api.SiteRole{Role: api.SiteStandby}, Receiving: true, LagMS: new(int64(47_000))}
	b := newBench(t, f)
	b.get("").says("standby · possible loss 47")
	b.get("group?name="+g.Name).says("standby, read-only", "possible loss with the source: the last 47")
}
