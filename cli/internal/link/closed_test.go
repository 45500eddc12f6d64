package link

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/wire"
)

var proxyP1 = api.Identity{Role: api.RoleProxy, Name: "p1", Cluster: "shop"}

// enrolled starts a daemon of a closed fleet, whose join file is gone.
func enrolled(t *testing.T) (k *fakeKeeper, d *daemon, stop func()) {
	k, d = newKeeper(t, api.TrustClosed), newDaemon(t, true)
	d.give(t, k.token(api.RoleProxy))
	stop = d.start(t, k, "p1")
	eventually(t, "the mark", func() bool { return exists(TrustDir(d.data) + closedSuffix) })
	must(0, os.Remove(d.joinFile))
	return k, d, stop
}

func (d *daemon) reset(flags ...string) error {
	cmd := TrustCommand(&d.data)
	cmd.SetArgs(append([]string{"reset"}, flags...))
	cmd.SetOut(io.Discard)
	cmd.SetErr(io.Discard)
	return cmd.Execute()
}

func TestLosingTheTrustDirectoryOpensNoDaemon(t *testing.T) {
	t.Parallel()
	k, d, stop := enrolled(t)
	stop()
	must(0, os.RemoveAll(TrustDir(d.data)))
	d.start(t, k, "p1")
	d.log.await(t, "has no identity")
	wantCode(t, d.admits(wire.Principal{}), api.PlainRefused, "closed")
	brief, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := d.DialAs(brief, k.address, api.RoleKeeper); err == nil || !strings.Contains(err.Error(), "only TLS") || d.Trust.Mode() != api.TrustClosed {
		t.Errorf("the daemon is %s: %v", d.Trust.Mode(), err)
	}
	d.give(t, k.token(api.RoleProxy))
	k.change(t, func(r *api.Roster) { r.Mode = api.TrustMixed })
	eventually(t, "a reopened daemon", func() bool { return !exists(TrustDir(d.data) + closedSuffix) })
}

func TestResetMendsADamagedIdentity(t *testing.T) {
	t.Parallel()
	_, d, stop := enrolled(t)
	lock := must(durable.Lock(d.data))
	if err := d.reset(); !errors.Is(err, durable.ErrInUse) {
		t.Errorf("beside a running daemon: %v", err)
	}
	stop()
	must(0, errors.Join(lock.Close(), os.Truncate(filepath.Join(TrustDir(d.data), "identity.pem"), 9)))
	if err := d.LoadTrust(d.data); err == nil || !strings.Contains(err.Error(), "trust reset") {
		t.Errorf("the remedy: %v", err)
	}
	must(0, d.reset())
	d.open(t, proxyP1)
	if d.key() != "" || d.mode() != api.TrustClosed || !exists(TrustDir(d.data)+".before-reset/roster.json") {
		t.Errorf("after a reset the daemon is %s, with the key %q", d.mode(), d.key())
	}
	must(0, d.reset("--open"))
	d.open(t, proxyP1)
	if d.mode() != api.TrustOpen {
		t.Errorf("after --open the daemon is %s", d.mode())
	}
}

func TestARevocationOutlastsARestart(t *testing.T) {
	t.Parallel()
	k, d, stop := enrolled(t)
	k.revoke(t, d.Trust)
	eventually(t, "the revocation", func() bool { return d.Revoked() != nil })
	stop()
	d.open(t, proxyP1)
	wantCode(t, d.Revoked(), api.Revoked, "p1 is revoked")
	d.give(t, k.token(api.RoleProxy))
	d.start(t, k, "p1")
	eventually(t, "a new identity", func() bool { return !exists(filepath.Join(TrustDir(d.data), revokedFile)) })
}

func TestARevokedWatchEnds(t *testing.T) {
	t.Parallel()
	k := newKeeper(t, api.TrustClosed)
	n := k.as(api.RoleOperator, "ann")
	client := patient(n, Caller{Keepers: []string{k.address}, Hello: ann})
	defer client.Close()
	k.revoke(t, n.Trust)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	wantCode(t, client.Watch(ctx, api.WatchRequest{}, func(api.WatchLine) error { return nil }), api.Revoked, "ann is revoked")
}

func TestAKeeperReachesItselfWithoutItsAdvertisedAddress(t *testing.T) {
	t.Parallel()
	k, other := newKeeper(t, api.TrustClosed), newKeeper(t, api.TrustClosed) // the advertised address leads elsewhere
	port := &net.TCPAddr{IP: net.IPv6unspecified, Port: must(net.ResolveTCPAddr("tcp", k.address)).Port}
	if got, err := ask(t, k.Itself(other.address, port), api.HelloRequest{Role: api.RoleKeeper, ID: "k1"}, other.address); got != "k1" {
		t.Errorf("%q, %v", got, err)
	}
}
