package security

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestARevokedProxyServesNobody(t *testing.T) {
	t.Parallel()
	ctx, f := t.Context(), newFleet(t, fleet.Options{Trust: api.TrustClosed})
	keepers, err := f.StartKeepers(ctx, 1)
	must(t, err)
	g, joinFile := gate{T: t, fleet: f}, filepath.Join(f.Dir(), "p1.join")
	must(t, f.Token(ctx, joinFile, api.RoleProxy, "p1", "--node"))
	proxy, err := f.StartProxy(ctx, fleet.ProxyConfig{
		Name: "p1", Cluster: cluster, Frames: true, Args: []string{"--join-file", joinFile, "--saved-services"},
		Process: fleet.Process{Ready: fleet.AtOnce, KillOnClose: true, NoJoinFile: true},
	})
	must(t, err)
	g.ctl("service", "put", "billing", "--host", proxy.MySQL())
	serves := func(want bool) {
		t.Helper()
		await(t, func(context.Context) error {
			conn, err := net.DialTimeout("tcp", proxy.MySQL(), patience)
			if err == nil {
				conn.Close()
			}
			saved, unread := os.ReadFile(filepath.Join(proxy.Dir(), "data", "services.json"))
			return errors.Join(unread, expect(strings.Contains(string(saved), "billing") == want, "the services: %s", saved),
				expect(want && err == nil || !want && errors.Is(err, syscall.ECONNREFUSED), "the MySQL port: %v", err))
		})
	}
	serves(true)
	g.ctl("trust", "revoke", api.RoleProxy, "p1", "--force")
	serves(false)

	must(t, errors.Join(keepers[0].Kill(), proxy.Kill(), proxy.Launch()))
	await(t, func(context.Context) error {
		log, err := os.ReadFile(proxy.LogPath())
		return errors.Join(err, expect(strings.Count(string(log), "this proxy is revoked") == 2, "a restart without keepers has undone the revocation"))
	})
	serves(false)

	must(t, keepers[0].Start(ctx))
	must(t, f.Token(ctx, joinFile, api.RoleProxy, "p1", "--node"))
	serves(true)
}
