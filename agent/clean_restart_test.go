package agent

import (
	"context"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// read_only=1 waits for a long write. The next agent gets a lease instead of killing the server, and enforces that lease (R15).
func TestCleanRestartDuringALongWrite(t *testing.T) {
	for _, away := range []time.Duration{time.Second, 1500 * time.Millisecond, time.Minute} {
		simnet.Run(t, away.String(), func(t *testing.T) {
			k := &keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, own, true)}, length: clock.Default}
			r := newRig(t, fenced())
			stop := r.runUntil(k)
			eventually(t, "it is writable", func() bool { return !r.db.readOnly() && k.count() > 3 })
			stop()
			ok(t, r.Close())
			r.db.set(func() { r.db.hang["SetReadOnly"] = true })
			time.Sleep(away)

			next := reopen(t, r.dir, r.db)
			next.run(k)
			time.Sleep(10 * time.Second)
			if r.db.called("Kill") != 0 {
				t.Fatal("the server was killed")
			}
			ok(t, next.lease.Holds())

			k.set(func() { k.down = true })
			eventually(t, "it is killed", func() bool { return r.db.called("Kill") > 0 })
			if left := clock.Until(next.leaseEnd()); left < 0 {
				t.Errorf("killed %v after the end of the lease", -left)
			}
		})
	}
}

func TestSlowLoopsAwaitTheRenewalOfAnInheritedLease(t *testing.T) {
	for name, c := range map[string]struct {
		away, keepersAway, from, to time.Duration
	}{
		"a quick restart":  {0, 300 * time.Millisecond, 300 * time.Millisecond, 500 * time.Millisecond},
		"no keeper":        {0, time.Minute, renewalWait, renewalWait},
		"an expired lease": {time.Minute, time.Minute, 0, 0},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			k := &keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, own, true)}, length: clock.Default}
			r := newRig(t, fenced())
			stop := r.runUntil(k)
			eventually(t, "it is writable", func() bool { return !r.db.readOnly() && k.count() > 3 })
			stop()
			ok(t, r.Close())
			time.Sleep(c.away)

			k.set(func() { k.down = true })
			defer time.AfterFunc(c.keepersAway, func() { k.set(func() { k.down = false }) }).Stop()
			next, started := reopen(t, r.dir, r.db), time.Now()
			next.run(k)
			waited := time.Duration(-1)
			next.AfterRenewal(func(context.Context) { waited = time.Since(started) })(t.Context())
			if waited < c.from || waited > c.to {
				t.Errorf("the loop began after %v, want %v to %v", waited, c.from, c.to)
			}
		})
	}
}
