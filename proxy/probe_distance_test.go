package proxy

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/wait"
)

// lockable is a directory whose account can be locked. Open sessions go on.
type lockable struct {
	directory
	locked atomic.Bool
}

func (d *lockable) LookupUser(name string) (mysql.User, bool) {
	user, known := d.directory.LookupUser(name)
	return user, known && !d.locked.Load()
}

// path is the network between a proxy and its servers.
type path struct {
	dark  atomic.Bool // new connections are dropped
	cut   atomic.Bool // so is what the open ones send
	dials atomic.Int64
}

type pathConn struct {
	net.Conn
	path *path
}

func (c pathConn) Write(b []byte) (int, error) {
	if c.path.cut.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// distant is a proxy that probes a primary and a replica across a network with that round-trip time.
func distant(t *testing.T, roundTrip time.Duration, between *path, primary, replica string) (*rig, *prober) {
	t.Helper()
	r := newRig(t)
	simnet.SetDelay(roundTrip / 2)
	r.dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		for wait.Sleep(ctx, roundTrip) && (between.dark.Load() || between.cut.Load()) {
		}
		between.dials.Add(1)
		conn, err := simnet.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return pathConn{conn, between}, nil
	}
	r.probing()
	ok(t, r.push("1.0.0", document("", "orders "+primary+" "+replica)))
	ok(t, r.hear(grant(stamp(1, api.StepIdle), 0, 0, primary, true)))
	var pr *prober
	eventually(t, "a probe succeeded", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		pr = r.probers["orders"]
		return pr != nil && !pr.last().LastSuccess.IsZero()
	})
	return r, pr
}

func TestProbesOfADistantPrimary(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		const roundTrip = 130 * time.Millisecond
		var accounts lockable
		var between path
		a, crash := datasource(t, func(c *mysql.Config) { c.Directory = &accounts })
		b, _ := datasource(t)
		_, pr := distant(t, roundTrip, &between, a, b)
		between.dark.Store(true)
		first := pr.last().LastSuccess
		eventually(t, "a probe needs no new connection", func() bool { return pr.last().LastSuccess.After(first) })
		eventually(t, "a login fails", func() bool { return pr.last().Failures > 0 })
		between.dark.Store(false)
		eventually(t, "the shorter timeout after a failure is enough", func() bool { return pr.last().Failures == 0 })
		accounts.locked.Store(true)
		eventually(t, "the refusal shows", func() bool { return pr.noLogin()[a] != "" })
		accounts.locked.Store(false)
		eventually(t, "the refusal is over", func() bool { return pr.noLogin()[a] == "" })
		crash()
		crashed := time.Now()
		eventually(t, "the crash shows", func() bool { return pr.last().Failures > 0 })
		if took := time.Since(crashed); took > 3*roundTrip {
			t.Errorf("the crash showed after %v", took)
		}
	})
}

func TestProbesLogInAsOftenAsTheServerIsUsed(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		var between path
		a, _ := datasource(t)
		b, _ := datasource(t)
		r, pr := distant(t, 2*time.Millisecond, &between, a, b)
		r.line.heard.Store(&api.HeartbeatAnswer{Rest: true})
		wait.Sleep(t.Context(), time.Minute) // the users' test logins are over
		before := between.dials.Load()
		wait.Sleep(t.Context(), time.Minute)
		if n := between.dials.Load() - before; n < 3 || n > 10 {
			t.Errorf("an idle proxy logged in to two servers %d times in a minute", n)
		}
		between.dark.Store(true)
		ok(t, r.Permit(a))
		began := time.Now()
		eventually(t, "a login fails", func() bool { return pr.last().Failures > 0 })
		if took := time.Since(began); took > keptInUse+2*probeFloor {
			t.Errorf("a server in use has accepted no login for %v before a probe failed", took)
		}
		r.line.heard.Store(&api.HeartbeatAnswer{})
		wait.Sleep(t.Context(), loginPause+2*probeFloor)
		if pr.noLogin()[b] == "" {
			t.Error("after the rest, no probe has tried a login to the replica")
		}
	})
}

// restingProxy has kept its connections to two servers, and the replica now refuses logins.
func restingProxy(t *testing.T) (r *rig, pr *prober, replica string, crashPrimary func()) {
	var accounts lockable
	a, crashPrimary := datasource(t)
	b, _ := datasource(t, func(c *mysql.Config) { c.Directory = &accounts })
	r, pr = distant(t, 2*time.Millisecond, new(path), a, b)
	r.line.heard.Store(&api.HeartbeatAnswer{Rest: true})
	wait.Sleep(t.Context(), 11*time.Second)
	accounts.locked.Store(true)
	wait.Sleep(t.Context(), 2*loginPause)
	if len(pr.noLogin()) > 0 || !r.readiness().Rested {
		t.Fatalf("the probes do not rest: %v, %+v", pr.noLogin(), r.readiness())
	}
	return r, pr, b, crashPrimary
}

func TestProbesLogInWhenTheRestEnds(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r, pr, replica, _ := restingProxy(t)
		r.line.heard.Store(&api.HeartbeatAnswer{})
		r.rest(false)
		wait.Sleep(t.Context(), 200*time.Millisecond)
		if pr.noLogin()[replica] == "" || r.readiness().Rested {
			t.Errorf("after the rest: %v, %+v", pr.noLogin(), r.readiness())
		}
	})
}

func TestProbesLogInWhenThePrimaryFails(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		_, pr, replica, crashPrimary := restingProxy(t)
		crashPrimary()
		eventually(t, "the crash shows", func() bool { return pr.last().Failures > 0 })
		wait.Sleep(t.Context(), 100*time.Millisecond)
		if pr.noLogin()[replica] == "" {
			t.Error("the keepers do not learn that the replica refuses logins")
		}
	})
}

func TestProbeMakesNoRoomForItself(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, _ := datasource(t)
		b, _ := datasource(t, func(c *mysql.Config) { c.MaxConnections = 1 })
		_, pr := distant(t, 2*time.Millisecond, new(path), a, b)
		wait.Sleep(t.Context(), 30*time.Second)
		for range 10 {
			if pr.noLogin()[b] == "" {
				t.Fatal("a server that has no connection left passes the probe")
			}
			wait.Sleep(t.Context(), loginPause/2)
		}
	})
}

func TestVoteReportsARefusedLogin(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r, pr, replica, _ := restingProxy(t)
		_, err := r.ProxyVoteFetchProcessor(t.Context(), nil, api.ProxyVoteFetchRequest{HostGroup: "orders", ToIndex: 1})
		ok(t, err)
		for range 10 {
			if pr.noLogin()[replica] == "" {
				t.Fatal("the keepers would choose that replica again")
			}
			wait.Sleep(t.Context(), loginPause/2)
		}
	})
}

func TestGapStopsNoService(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		var between path
		a, _ := datasource(t)
		b, _ := datasource(t)
		r, pr := distant(t, 2*time.Millisecond, &between, a, b)
		for _, gap := range []time.Duration{4 * time.Second, 7300 * time.Millisecond, 10 * time.Second, 20 * time.Second} {
			between.cut.Store(true)
			wait.Sleep(t.Context(), gap)
			if pr.last().Failures == 0 || pr.noLogin()[b] == "" {
				t.Fatalf("the probes have missed a gap of %v", gap)
			}
			pr.answeredWith(a, api.Errorf(api.TooFewVotes, "no"))
			if down := r.outage(conf.StopService{RejectedSwitches: 1}).down; (len(down) > 0) != (gap > longestGap) {
				t.Errorf("after %v stop_service counts %v as down", gap, down)
			}
			between.cut.Store(false)
			wait.Sleep(t.Context(), 300*time.Millisecond)
			if pr.last().Failures > 0 || len(pr.noLogin()) > 0 {
				t.Errorf("300 ms after a gap of %v: %+v, %v", gap, pr.last(), pr.noLogin())
			}
		}
	})
}
