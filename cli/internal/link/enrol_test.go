package link

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

func (d *daemon) key() string {
	id, _ := d.Trust.Identity()
	return id.Key
}

func TestALinkMovesToTLSAndLosesNoCall(t *testing.T) {
	t.Parallel()
	k, d := newKeeper(t, api.TrustMixed), newDaemon(t, true)
	d.start(t, k, "p1")
	client := linked(t, d.Network, k, nil)
	eventually(t, "a link", client.Connected)
	plain := client.CommandConnection()
	var inFlight sync.WaitGroup
	inFlight.Go(func() {
		if resp, err := client.Call(t.Context(), "Slow", nil, nil); err != nil || string(resp.Data) != "plain" {
			t.Errorf("the call in flight: %v, %v", resp, err)
		}
	})
	<-k.slow
	d.give(t, k.token(api.RoleProxy))
	eventually(t, "a link with TLS", func() bool {
		resp, err := client.Call(t.Context(), "Who", nil, nil)
		if err != nil || !client.Connected() {
			t.Fatalf("the link was lost: %v", err)
		}
		return string(resp.Data) == "p1"
	})
	close(k.release)
	inFlight.Wait()
	<-plain.Done()
	if keeper := client.CommandConnection().Principal().Identity; keeper == nil || keeper.Name != "k1" {
		t.Errorf("orders come from %v", keeper)
	}
	k.change(t, func(r *api.Roster) { r.Mode = api.TrustClosed })
	eventually(t, "the next roster", func() bool { return d.Trust.Mode() == api.TrustClosed })
}

func TestBadJoinFiles(t *testing.T) {
	t.Parallel()
	k := newKeeper(t, api.TrustMixed)
	good := k.token(api.RoleProxy)
	for name, test := range map[string]struct {
		proxy  string
		file   []byte
		reason string
	}{
		"truncated":    {"p1", good[:len(good)-20], "truncated"},
		"empty":        {"p1", nil, "no join token"},
		"another role": {"p1", k.token(api.RoleAgent), "is for the role agent"},
		"foreign":      {"p1", newKeeper(t, api.TrustMixed).token(api.RoleProxy), "another fleet"},
		"used":         {refusedName, good, "the token was used"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// A daemon with a past keeps its plain link. A new one speaks no plain, even after a restart.
			old, fresh := newDaemon(t, true), newDaemon(t, false)
			old.give(t, test.file)
			old.start(t, k, test.proxy)
			old.log.await(t, test.reason)
			if got, err := ask(t, old.Network, p1, k.address); got != "plain" {
				t.Errorf("a daemon with a used directory: %q, %v", got, err)
			}
			fresh.give(t, test.file)
			fresh.start(t, k, test.proxy)()
			fresh.use(t)
			fresh.start(t, k, test.proxy)
			brief, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			defer cancel()
			if _, err := fresh.DialAs(brief, k.address, api.RoleKeeper); err == nil || !strings.Contains(err.Error(), "not yet enrolled") {
				t.Errorf("a daemon with an empty directory: %v", err)
			}
			if test.proxy != refusedName {
				fresh.give(t, good)
				eventually(t, "an identity from the mended file", func() bool { return fresh.key() != "" })
			}
		})
	}
}

func TestARevokedDaemonNeedsANewFile(t *testing.T) {
	t.Parallel()
	k, d := newKeeper(t, api.TrustClosed), newDaemon(t, false)
	first := k.token(api.RoleProxy)
	d.give(t, first)
	stop := d.start(t, k, "p1")
	d.log.await(t, "has its identity")
	stop()
	revoked := d.key()
	k.revoke(t, d.Trust)
	d.start(t, k, "p1")
	d.log.await(t, "p1 is revoked")
	eventually(t, "a daemon that is not ready", func() bool { return d.Revoked() != nil })
	if d.needs(must(trust.ParseJoin(first))) {
		t.Error("the daemon would let itself in again with its first file")
	}
	d.give(t, k.token(api.RoleProxy))
	eventually(t, "a new key", func() bool { return d.key() != revoked })
	eventually(t, "a daemon that is ready again", func() bool { return d.Revoked() == nil })
	if got, err := ask(t, d.Network, p1, k.address); got != "p1" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestKeepersFallBackOnlyWhileOpen(t *testing.T) {
	t.Parallel()
	k2 := api.Identity{Role: api.RoleKeeper, Name: "k2"}
	wrong, right := must(trust.Init("", "ann")), must(trust.Init("", "ann"))
	ca := must(trust.ParseJoin(right.Keeper)).Authority()
	plain, proved := startKeeper(t, ca, nil), startKeeper(t, ca, must(ca.Issue(api.Identity{Role: api.RoleKeeper, Name: "k1"})))
	dial := func(d *daemon, to *fakeKeeper) *raftConn {
		conn := must(d.DialRaft(t.Context(), to.address))
		t.Cleanup(func() { conn.Close() })
		return conn.(*raftConn)
	}

	d := newDaemon(t, true)
	d.give(t, wrong.Keeper)
	d.open(t, k2)
	if dial(d, proved).peer != nil {
		t.Error("a keeper of another fleet was proved")
	}
	d.log.await(t, "the link stays plain")
	d.give(t, right.Keeper)
	d.open(t, k2)
	fallback := dial(d, plain)
	if dial(d, proved).peer == nil || fallback.Outdated() {
		t.Error("the corrected file does not count, or a fallback is outdated in an open fleet")
	}
	(&fakeKeeper{Network: d.Network}).change(t, func(r *api.Roster) { r.Mode = api.TrustMixed })
	if conn, err := d.DialRaft(t.Context(), plain.address); err == nil || !fallback.Outdated() {
		t.Errorf("a keeper of a mixed fleet falls back: %v", conn)
	}

	fresh := newDaemon(t, false)
	fresh.give(t, right.Keeper)
	fresh.open(t, k2)
	if fresh.Trust.Mode() != api.TrustClosed || fresh.Trust.Founding() == nil {
		t.Errorf("a new keeper with a join file is %s", fresh.Trust.Mode())
	}

	// A saved ca.key counts for more than the join file of a retired CA.
	restored := newDaemon(t, true)
	restored.give(t, must(trust.Init(ca.Fleet(), "ann")).Keeper)
	if err := os.Mkdir(TrustDir(restored.data), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(TrustDir(restored.data), "ca.key"), ca.PEM(), 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		restored.open(t, k2)
		if dial(restored, proved).peer == nil {
			t.Error("the keeper did not sign with its ca.key")
		}
	}
}

// The join file of `zeroctl trust rotate-ca` has the same fleet as the first one, and another CA.
func TestAKeeperTakesTheJoinFileOfANewCA(t *testing.T) {
	t.Parallel()
	k2 := api.Identity{Role: api.RoleKeeper, Name: "k2"}
	retired, ca := must(trust.NewAuthority("shop")), must(trust.NewAuthority("shop"))
	k := startKeeper(t, ca, must(ca.Issue(api.Identity{Role: api.RoleKeeper, Name: "k1"})))

	// A new disk, beside the join file that has lain there since the installation.
	d := newDaemon(t, false)
	for _, file := range [][]byte{retired.JoinFile(), ca.JoinFile()} {
		d.give(t, file)
		d.open(t, k2)
	}
	if d.Trust.Mode() != api.TrustClosed {
		t.Errorf("the second file has made the keeper %s", d.Trust.Mode())
	}
	if conn, err := d.dialProved(t.Context(), k.address, api.RoleKeeper); err != nil {
		t.Errorf("the keeper still signs with the retired CA: %v", err)
	} else {
		conn.Conn.Close()
	}

	// A member that has lost ca.key offers the file to the search for that key, and keeps its identity.
	(&fakeKeeper{Network: d.Network}).change(t, func(*api.Roster) {})
	key := d.key()
	if err := os.Remove(filepath.Join(TrustDir(d.data), "ca.key")); err != nil {
		t.Fatal(err)
	}
	d.give(t, ca.JoinFile())
	d.open(t, k2)
	if d.Trust.Founding() == nil || d.key() != key {
		t.Errorf("the file was read: %v; the key is %.12s, and was %.12s", d.Trust.Founding() != nil, d.key(), key)
	}
}

func TestAnEmptyJoinFileIsGivenTime(t *testing.T) {
	d := newDaemon(t, true)
	d.give(t, nil)
	if !beingWritten(d.joinFile) {
		t.Error("a new, empty file is judged")
	}
	if old := time.Now().Add(-2 * writeTime); os.Chtimes(d.joinFile, old, old) != nil || beingWritten(d.joinFile) {
		t.Error("a file that stays empty is not judged")
	}
}

// A daemon that refuses a keeper must stay ready, because failsafe may be keeping its writes alive.
func TestRefusingAKeeperRevokesNoDaemon(t *testing.T) {
	t.Parallel()
	k, d := newKeeper(t, api.TrustClosed), newDaemon(t, false)
	d.give(t, k.token(api.RoleProxy))
	stop := d.start(t, k, "p1")
	d.log.await(t, "has its identity")
	stop()
	(&fakeKeeper{Network: d.Network}).revoke(t, k.Trust)
	d.start(t, k, "p1")
	d.log.await(t, "k1 is revoked")
	if err := d.Revoked(); err != nil {
		t.Errorf("the daemon takes the keeper's revocation for its own: %v", err)
	}
}

func TestARecoveredKeeperOutlivesItsReplacedKey(t *testing.T) {
	t.Parallel()
	k1, ca := api.Identity{Role: api.RoleKeeper, Name: "k1"}, must(trust.NewAuthority("shop"))
	backup := newDaemon(t, false)
	backup.give(t, ca.JoinFile())
	backup.open(t, k1)
	(&fakeKeeper{Network: backup.Network}).change(t, func(*api.Roster) {})
	proxy := Network{Trust: must(ca.Issue(api.Identity{Role: api.RoleProxy, Name: "p1", Cluster: "shop"}))}
	(&fakeKeeper{Network: proxy}).change(t, func(r *api.Roster) {
		r.Keys = map[string]api.KeyState{api.KeyIndex(backup.key()): {Generation: 1, Digest: "later"}}
	})
	if _, err := proxy.DialAs(t.Context(), startKeeper(t, ca, backup.Trust).address, api.RoleKeeper); err == nil || !strings.Contains(err.Error(), "a rotation has replaced") {
		t.Fatalf("the backup's key: %v", err)
	}
	var offline Network
	if err := offline.LoadTrust(backup.data); err != nil {
		t.Fatal(err)
	}
	if signer, err := offline.Recertify(); signer != ca.Hash() || err != nil {
		t.Fatalf("%q, %v", signer, err)
	}
	backup.open(t, k1)
	if got, err := ask(t, proxy, p1, startKeeper(t, ca, backup.Trust).address); got != "p1" || backup.Trust.Roster().Version != 1 {
		t.Errorf("the new key, with roster %d: %q, %v", backup.Trust.Roster().Version, got, err)
	}
}
