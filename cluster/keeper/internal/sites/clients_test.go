package sites_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

func TestMoveNamesWhatChangesForClients(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, b := pair(t, 1, 1)
		configure := func(f *fleet, keys string) {
			user := "users:\n  - {name: web, password: old, host_group: orders, " + keys + "}\n"
			f.must(api.ConfigPush, api.ConfigPushRequest{Content: document + user}, nil)
			time.Sleep(2 * time.Second) // simulated: heartbeats
		}
		dry := promote
		dry.Apply = false
		configure(a, "second_password: new")
		b.refuses("new password of web", api.SitePromote, promote)

		configure(a, "networks: [10.0.0.0/8]")
		mentions(t, b.plan(api.SitePromote, dry).Warnings, "with a password here: web")

		configure(b, "networks: [10.1.0.0/16], replay: true")
		plan := b.plan(api.SitePromote, dry)
		mentions(t, plan.Warnings, "keep their networks")
		if got := fmt.Sprint(plan.Users); got != "[{[web] map[networks:10.1.0.0/16]}]" {
			t.Errorf("a move takes over %s", got)
		}
		before := b.record()
		plan = b.plan(api.SiteFollow, site.FollowRequest{HostGroup: group, Apply: true})
		if fmt.Sprint(plan.Users) != "[{[web] map[networks:10.0.0.0/8]}]" || len(plan.Steps) != 1 || b.record() != before {
			t.Errorf("a sound standby plans %+v", plan)
		}

		configure(b, "networks: [10.0.0.0/8]")
		if plan := b.plan(api.SitePromote, dry); len(plan.Warnings)+len(plan.Users) > 0 || b.differs().Kind != "" {
			t.Errorf("equal sites give %+v and %+v", plan, b.differs())
		}

		configure(a, "networks: [10.0.0.0/8], require_tls: true")
		b.await("the finding", func() bool { return b.differs().Kind != "" })
		if f := b.differs(); f.Severity != api.SeverityNote || f.Commands[0].Shell != "zeroctl site follow orders" || a.differs().Kind != "" {
			t.Errorf("the standby finds %+v, and the main site %+v", f, a.differs())
		}
		sever(true, a, b)
		b.set(func() { b.found.Version = "" })
		time.Sleep(30 * time.Second) // simulated: comparisons fail
		dry.SourceLost = true
		mentions(t, b.plan(api.SitePromote, dry).Warnings, "web (require_tls: true)")
	})
}

func (f *fleet) differs() api.Finding {
	var status api.ClusterViewAnswer
	f.must(api.ClusterView, nil, &status)
	for _, found := range status.Findings {
		if found.Kind == "replica-differs" {
			return found
		}
	}
	return api.Finding{}
}
