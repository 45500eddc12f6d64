package agent

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/site"
)

func (d *fakeDatabase) Lead(ctx context.Context, may mysql.Permit) (mysql.Promoted, error) {
	if err := may.Await(ctx); err != nil {
		return mysql.Promoted{}, err
	}
	d.set(func() { d.state.Following, d.state.Replication = true, nil })
	return mysql.Promoted{}, d.begin(ctx, "Lead")
}

// StartChannel leaves the channel with the error that fail has for the address.
func (d *fakeDatabase) StartChannel(ctx context.Context, _ mysql.Permit, src mysql.ChannelLogin, address string) error {
	r := replicating(address)
	r.TLS, r.SourceUser, r.SourceFile = true, src.User, "bin.000001"
	if err := d.begin(ctx, address); err != nil {
		r.IORunning, r.IOErrno, r.IOError = "No", 1236, err.Error()
	}
	d.set(func() { d.state.Channel = r })
	return nil
}

func (*fakeDatabase) ApplyBacklog(context.Context, mysql.Permit) (bool, error) { return false, nil }

func (d *fakeDatabase) HoldChannel(ctx context.Context) error { return d.begin(ctx, "HoldChannel") }

func (d *fakeDatabase) DropChannel(ctx context.Context) error {
	d.set(func() { d.state.Channel = nil })
	return d.begin(ctx, "DropChannel")
}

// siteGrant makes this server the primary of a site, with the generation as its epoch.
func siteGrant(generation uint64, role string) api.Grant {
	g := grant(stamp(generation, api.StepIdle), 1, own, true)
	g.Site = api.SiteRole{Role: role, Epoch: generation}
	return g
}

func TestLeaseDoesNotShortenAStandbysFence(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r, order := newLeased(t, writable()), api.FenceDatasourceRequest{BoundMS: 30_000}
		ok(t, r.hear(siteGrant(1, api.SiteMain)))
		if bound := r.fenceBound(order); bound >= 30*time.Second {
			t.Errorf("a writable server gets %v", bound)
		}
		ok(t, errorOf(r.fence(2)))
		ok(t, r.hear(siteGrant(2, api.SiteStandby)))
		if bound := r.fenceBound(order); bound != 30*time.Second {
			t.Errorf("a standby's primary gets %v", bound)
		}
	})
}

// TestRoleChanges (R48): a fenced primary takes the committed role, and no later path makes a standby writable.
func TestRoleChanges(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, writable())
		commit := func(generation uint64, role string) (api.AgentState, error) {
			r.lend()
			return r.give(stamp(generation, api.StepPromoting), api.PromoteDatasource,
				api.PromoteDatasourceRequest{HostGroup: "orders", Primary: me(), Site: siteGrant(generation, role).Site})
		}
		follows := func(s api.AgentState, err error) {
			t.Helper()
			if err != nil || !s.ReadOnly || !s.Following || r.db.called("Promote") > 0 {
				t.Fatalf("%v, %+v", err, s)
			}
		}
		ok(t, r.hear(siteGrant(1, api.SiteMain)))
		refused(t, errorOf(commit(2, api.SiteStandby)), api.NotPrepared)
		ok(t, errorOf(r.fence(2)))
		follows(commit(2, api.SiteStandby))
		follows(commit(2, api.SiteStandby))

		r = r.restart()
		r.reconciler.WantWritable(r.memory.Get())
		if r.contact.Grants()[0].Site.Writes() {
			t.Error("failsafe would open a standby")
		}
		ok(t, errorOf(r.fence(3)))
		follows(r.restore(3))
		refused(t, r.toWrite(r.lease).Holds(), api.TaskRefused)

		ok(t, errorOf(r.fence(4)))
		if s, err := commit(4, api.SiteMain); err != nil || s.ReadOnly || s.Following {
			t.Fatalf("promoted: %v, %+v", err, s)
		}
	})
}

// TestRollbackAfterMissedDemotion (R48): the lease's role overrules the stored one.
func TestRollbackAfterMissedDemotion(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, writable())
		ok(t, errorOf(r.fence(3)))
		r.renewLease(clock.Now(), api.HeartbeatAnswer{LeaseMS: clock.Longest.Milliseconds(), Grants: []api.Grant{siteGrant(3, api.SiteStandby)}})
		ok(t, errorOf(r.restore(3)))
		r.did("Fence", "Lead")
	})
}

// TestFreezeEndsTheLease (R48): neither the agent's disk nor a hanging statement keeps a frozen site writable.
func TestFreezeEndsTheLease(t *testing.T) {
	for _, hangs := range []bool{false, true} {
		simnet.Bubble(t, func(t *testing.T) {
			k := &keeper{grants: []api.Grant{siteGrant(1, api.SiteMain)}, length: brief}
			r := newRig(t, fenced())
			r.run(k)
			eventually(t, "it is writable", func() bool { return !r.db.readOnly() })
			defer r.broken("agent.json")()
			r.db.set(func() { r.db.hang["SetReadOnly"] = hangs })
			k.set(func() { k.grants = []api.Grant{siteGrant(2, api.SiteFrozen)} })
			eventually(t, "it is fenced", func() bool { return r.db.readOnly() || r.db.called("Kill") > 0 })
			if killed := r.db.called("Kill") > 0; killed != hangs {
				t.Errorf("killed: %t", killed)
			}
		})
	}
}

// TestChannelIsTended (R49): the channel tries each address, recovers unaided, and needs the lease and the role.
func TestChannelIsTended(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		k := &keeper{grants: []api.Grant{siteGrant(1, api.SiteStandby)}, length: brief}
		r := newRig(t, fenced())
		r.db.fail[primary], r.db.fail[other] = mysql.ErrPurged, mysql.ErrPurged
		src := site.Source{Addresses: []string{primary, other}, User: site.User("orders"), Password: "secret"}
		ok(t, errorOf(r.setSource(t.Context(), nil, site.SourceOrder{HostGroup: "orders", Source: src})))
		if info, err := os.Stat(statefile.Source.In(r.dir).Path()); err != nil || info.Mode().Perm() != 0o600 {
			t.Fatal(info, err)
		}
		r.run(k)
		report := func() *api.SiteReport { return r.siteReport(r.server.Status()) }
		eventually(t, "the refusal is reported", func() bool { return strings.Contains(report().Problem, "zeroctl site follow") })
		if now := report(); now.Broken || !now.Following || now.Source != src.Digest() {
			t.Errorf("after the first refusal: %+v", now)
		}
		r.later(time.Minute)
		eventually(t, "it is broken", func() bool { return report().Broken })
		r.db.set(func() { delete(r.db.fail, other) })
		eventually(t, "it receives", func() bool { now := report(); return now.Receiving && now.Address == other && now.Problem == "" })

		k.set(func() { k.down = true })
		eventually(t, "the lease's end fences it", func() bool { return !report().Following })
		k.set(func() { k.down, k.grants = false, []api.Grant{siteGrant(2, api.SiteFrozen)} })
		eventually(t, "a frozen site has no channel", func() bool { return r.db.called("DropChannel") > 0 })
		if r.db.called("Promote")+r.db.called("Kill") > 0 {
			t.Error("it was made writable, or killed")
		}
	})
}
