package sites_test

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/sitekey"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

func TestInvitation(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, b, c := start(t, "1", 1), start(t, "2", 1), start(t, "3", 1)
		expired := a.invite()
		a.ahead.Store(int64(2 * time.Hour))
		b.refuses("expired", api.SiteFollow, expired)
		follow := a.invite()
		a.refuses("neither itself", api.SiteFollow, follow)
		start(t, "1", 1).refuses("change server_id", api.SiteFollow, follow)

		dry := follow
		dry.Apply = false
		mentions(t, b.plan(api.SiteFollow, dry).Steps, "replicate from p1:6033")
		if a.record().Paired() || b.record() != (fsm.Site{}) || len(fsm.Secrets(b.state())) > 0 {
			t.Error("a plan has changed something")
		}
		b.spare.Store(3)
		b.refuses("does not answer", api.SiteFollow, follow)
		c.refuses("token is used", api.SiteFollow, follow)
		b.plan(api.SiteFollow, follow)
		settled(a, b)
		if plan := b.plan(api.SiteFollow, follow); len(plan.Steps) > 0 || b.now().source.Password != "password of 1" {
			t.Errorf("repeated: %+v, with the source %+v", plan, b.now().source)
		}
		a.addProxy("q")
		b.await("it knows the new proxy", func() bool { s := b.now().source; return len(s.Addresses) == 2 && s.CA == "p1\nq\n" })

		a.refuses("cannot follow each other", api.SiteFollow, followAgain)
		b.refuses("only a main site", api.SiteInvite, site.InviteRequest{HostGroup: group})
		a.refuses("site forget", api.SiteInvite, site.InviteRequest{HostGroup: group})
		b.refuses("site forget", api.SecretDelete, api.SecretRequest{Name: sitekey.KeySecret(group)})
		a.refuses("site forget", api.SecretDelete, api.SecretRequest{Name: site.PasswordSecret(group)})

		// A new fleet replaces the lost main site.
		sever(true, a, b)
		b.force()
		b.plan(api.SiteForget, forget)
		sever(false, a, b)
		c.plan(api.SiteFollow, b.invite())
		settled(b, c)
		c.plan(api.SitePromote, promote)
		settled(c, b)
	})
}

func TestOnlyAFollowerIsReached(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, b := start(t, "1", 3), start(t, "2", 1)
		follow, follower := a.invite(), a.Members[0]
		if follower == a.Leader() {
			follower = a.Members[1]
		}
		a.must(api.SiteInvite, site.InviteRequest{HostGroup: group, Reached: site.Reached{Keepers: []string{follower.Address}}}, follow.Invitation)
		b.plan(api.SiteFollow, follow)
		b.plan(api.SitePromote, promote)
		settled(b, a)
	})
}

func outside(address, password string) site.FollowRequest {
	return site.FollowRequest{HostGroup: group, Apply: true, Outside: &site.Source{Addresses: []string{address}, User: "u", Password: password}}
}

func TestFailedFirstCopy(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f, follow := start(t, "2", 1), outside("old:3306", "p")
		f.refuses("HOST:PORT", api.SiteFollow, outside("a,b:1", "p"))
		f.set(func() { f.old = true })
		time.Sleep(time.Second) // simulated: a heartbeat
		f.refuses("upgrade these first", api.SiteFollow, follow)
		f.set(func() { f.old, f.found.ServerIDs = false, []string{"2"} })
		time.Sleep(time.Second)
		f.refuses("cannot follow itself", api.SiteFollow, follow)
		f.set(func() { f.found.ServerIDs, f.found.NeedsCopy, f.found.Databases = nil, "other data", []string{"shop"} })
		f.refuses("--replace", api.SiteFollow, follow)
		follow.Replace = true
		for _, request := range []site.FollowRequest{follow, followAgain} {
			if f.plan(api.SiteFollow, request).Rewind == "" {
				t.Fatal("no copy has begun")
			}
			f.await("the copy fails", func() bool { return f.view().Broken && !f.writes.Load() })
		}
		f.refuses("site forget", api.SitePromote, promoteLost)
		f.plan(api.SiteForget, forget)
		f.await("it writes", f.writes.Load)
		if f.view().Role != "" || len(fsm.Secrets(f.state())) > 0 {
			t.Errorf("something is left of the source: %+v", f.view())
		}
	})
}

func TestMoveIn(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := start(t, "2", 1)
		sourceAt := func(state string) { f.set(func() { f.found.Position, f.found.State = state, state }) }
		for _, password := range []string{"first", "second"} {
			f.plan(api.SiteFollow, outside("old:3306", password))
			f.await("the agent has the password", func() bool { return f.now().source.Password == password })
		}
		f.set(func() { f.found.Warnings, f.found.Bypass = []string{"runs events"}, []string{"cron@%"} })
		for _, text := range []string{"read_only=1", "runs events", "cron@%"} {
			f.refuses(text, api.SitePromote, promote)
		}
		f.set(func() { f.found.ReadOnly = true })
		f.refuses("cron@%", api.SitePromote, promote)
		f.set(func() { f.found.Still = true })

		sourceAt("0-1-10")
		mentions(t, f.plan(api.SitePromote, promote).Warnings, "cron@%")
		sourceAt("0-1-11")
		f.set(func() { f.position = "0-1-11" })
		f.await("the move is given up", func() bool { return f.view().MoveError != "" })
		f.plan(api.SitePromote, promote)
		f.await("it writes", func() bool { return f.writes.Load() && f.now().source.Digest() == "" })

		sourceAt("0-1-11,0-2-15") // the former source replicates from here
		for _, version := range []string{"", "10.11"} {
			f.set(func() { f.found.Version = version })
			time.Sleep(11 * time.Second) // simulated
			if v := f.view(); v.Extra+v.Problem != "" {
				t.Errorf("a needless alarm: %+v", v)
			}
		}
		b := start(t, "3", 1)
		b.plan(api.SiteFollow, f.invite())
		f.set(func() { f.found.ServerIDs = []string{"3"} }) // its name leads to the other site
		time.Sleep(2 * time.Second)
		sourceAt("0-1-11,0-3-15")
		time.Sleep(11 * time.Second)
		f.set(func() { f.found.ServerIDs, f.position = []string{"1"}, "0-2-99" })
		sourceAt("0-1-16,0-2-15")
		f.await("it notices the write", func() bool { return f.view().Extra == "0-1-16" })
		f.plan(api.SiteForget, forget)
		if v := f.view(); v.Extra != "" || len(v.Keepers) == 0 {
			t.Errorf("want no alarm, and still the standby: %+v", v)
		}
	})
}
