package sites_test

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// force promotes a site whose source answers no SQL.
func (f *fleet) force() site.Plan {
	f.t.Helper()
	f.rival.Store(nil)
	f.set(func() { f.found.Version = "" })
	plan := f.plan(api.SitePromote, promoteLost)
	f.await("it writes", f.writes.Load)
	f.set(func() { f.found.Version = "10.11" })
	return plan
}

func (f *fleet) frozen() bool { return f.now().role.Role == fsm.SiteFrozen }

// knowsEvents reports whether the record has the other site's events. A call from there can freeze a site, but only the answer
// to its own call brings them, so the record may change once more after the freeze.
func (f *fleet) knowsEvents() bool { return f.record().Events != "" }

// R50
func TestLostSiteFreezesAndReturns(t *testing.T) {
	for i, caller := range []string{"old", "new"} {
		simnet.Run(t, "only the "+caller+" site calls", func(t *testing.T) {
			a, b := pair(t, 1, 1)
			b.set(func() { b.found.ReadOnly, b.found.Position = true, "0-1-12" })
			b.refuses("is writable", api.SitePromote, promoteLost) // by its keepers
			sever(true, a, b)
			b.set(func() { b.found.ReadOnly = false })
			b.refuses("is writable", api.SitePromote, promoteLost) // by SQL
			mentions(t, b.force().Warnings, "cannot fence", "after 0-1-9", "at least 3")

			sever(false, []*fleet{a, b}[i])
			a.await("it freezes", a.frozen)
			sever(false, a, b)
			a.await("it knows the other's events", a.knowsEvents)
			a.await("it has looked for extra writes", func() bool { return a.record().Extra.Saved })
			a.refuses("site follow", api.SitePromote, promote)
			a.refuses("site promote", api.SiteForget, forget)
			if plan := a.plan(api.SiteFollow, followAgain); plan.Rewind != "" {
				t.Errorf("a site without extra writes is copied: %+v", plan)
			}
			settled(b, a)
			a.plan(api.SitePromote, promote)
			settled(a, b)
		})
	}
}

// R50
func TestExtraWritesAreSavedBeforeACopy(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, b := pair(t, 1, 1)
		sever(true, a, b)
		b.force()
		a.set(func() { a.extra, a.failing, a.found.Databases = "0-1-12", api.SiteSaveExtra, []string{"shop"} })
		sever(false, a, b)
		a.await("it freezes", a.frozen)
		a.await("it knows the other's events", a.knowsEvents)
		a.refuses("not saved", api.SiteFollow, followAgain)
		a.set(func() { a.failing = "" })
		a.await("they are saved", func() bool { return a.view().ExtraFile == "db:/extra.sql" })
		byDump := followAgain
		byDump.Copy.By = site.ByDump
		mentions(t, a.plan(api.SiteFollow, byDump).Warnings, "0-1-12")
		a.await("the copy fails", func() bool { return a.view().Broken })
		a.refuses("site promote", api.SiteForget, forget)
		if a.now().receives() {
			t.Error("the old data follows the source")
		}
		sever(true, a, b)
		a.force() // the old data is all that is left
	})
}

// R50
func TestOutageOfTheMainSite(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, b := pair(t, 1, 1)
		stop := func(lasting time.Duration) {
			a.down.Store(true)
			time.Sleep(lasting) // simulated
			a.set(func() { a.become(a.stamp, a.role, false) })
			time.Sleep(time.Second + time.Second/2) // the heartbeat of a writable server is not repeated any more
		}
		sever(true, a, b)
		for _, c := range []struct{ outage, opens time.Duration }{{5 * time.Second, time.Second}, {12 * time.Second, 6 * time.Second}} {
			stop(c.outage)
			a.down.Store(false)
			began := time.Now()
			a.await("it writes", a.writes.Load)
			if took := time.Since(began); took > c.opens {
				t.Errorf("after an outage of %s, a silent standby has kept it closed for %s", c.outage, took)
			}
		}

		stop(10 * time.Second)
		b.force()
		b.down.Store(true) // the first calls meet an election
		time.Sleep(time.Second)
		sever(false, a)
		a.down.Store(false)
		time.Sleep(2 * time.Second)
		b.down.Store(false)
		a.await("it freezes without opening", a.frozen)

		sever(true, a)
		a.force()
		sever(false, a)
		b.await("it freezes in turn", b.frozen)
	})
}

func TestDivergenceOutlastsThePrimary(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, b := pair(t, 1, 1)
		b.set(func() { b.diverged, b.found.Databases = true, []string{"shop"} })
		b.await("its agent has no source", func() bool { return b.now().source.Digest() == "" })
		b.set(func() { b.diverged = false })
		b.refuses("uses their GTIDs again", api.SitePromote, promote)
		b.refuses("--replace", api.SiteFollow, followAgain)
		if view := b.view(); !view.Broken {
			t.Errorf("the standby looks sound: %+v", view)
		}
		sever(true, a, b)
		b.force()
	})
}

// R50
func TestUnappliedRelayLogIsNamed(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, b := pair(t, 1, 1)
		sever(true, a, b)
		b.set(func() { b.unapplied = "db keeps /zero-unapplied-1.*" })
		b.force()
		mentions(t, []string{b.view().MayBeLost}, "after 0-1-9", "db keeps /zero-unapplied-1.*")
	})
}
