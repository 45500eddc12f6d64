package security

import (
	"cmp"
	"context"
	"encoding/json"
	"path/filepath"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

// A copied disk has the original's key. A copy that replaced that key would lock the original out.
func TestCopiesReplaceNoKey(t *testing.T) {
	t.Parallel()
	ctx, f := t.Context(), newFleet(t, fleet.Options{Trust: api.TrustClosed})
	_, err := f.StartKeepers(ctx, 1)
	must(t, err)
	says := func(p *fleet.Proc, text string) {
		t.Helper()
		await(t, func(context.Context) error { return logged(p, 0, text) })
	}
	absent, err := f.Listen(fleet.Host{}, fleet.ServerPort) // an agent registers without its server
	must(t, err)
	account, replication := f.Accounts("made-up")
	const reporter = "reporter" // a zeroproxy that only reports to Zabbix
	start := func(role, name string, p fleet.Process) *fleet.Proc {
		p.Ready, p.KillOnClose = fleet.AtOnce, true
		args := []string{"--name", role}
		if role == api.RoleAgent {
			a, err := f.StartAgent(ctx, fleet.AgentConfig{
				Name: name, Process: p, Address: absent, Socket: filepath.Join(t.TempDir(), "none"), Account: account, Replication: replication, Args: args,
			})
			must(t, err)
			return a.Proc
		}
		cfg := fleet.ProxyConfig{Name: name, Process: p, Frames: role == api.RoleNode, Args: args}
		if role == api.RoleProxy {
			cfg.Cluster = "shop"
		} else if role == reporter {
			cfg.Args = append(args, "--zabbix-server", absent)
		}
		proxy, err := f.StartProxy(ctx, cfg)
		must(t, err)
		return proxy.Proc
	}
	copies := map[*fleet.Proc]*fleet.Proc{}
	for _, role := range []string{reporter, api.RoleProxy, api.RoleNode, api.RoleAgent} {
		original, image := start(role, role, fleet.Process{}), filepath.Join(t.TempDir(), "image")
		switch role {
		case reporter:
			await(t, func(ctx context.Context) error {
				var status api.TrustStatusAnswer
				text, err := f.Ctl(ctx, "trust", "status", "-o", "json")
				err = cmp.Or(err, json.Unmarshal([]byte(text), &status))
				synced := func(e api.Enrolment) bool { return e.Name == reporter && e.Holds > 0 }
				return cmp.Or(err, expect(slices.ContainsFunc(status.Identities, synced), "%s", text))
			})
		case api.RoleNode:
			says(original, "the node is online")
		default:
			says(f.Keepers()[0].Proc, role+" registered")
		}
		must(t, original.Pause(ctx))
		result, err := f.Run(ctx, "cp", "-a", filepath.Join(original.Dir(), "data"), image)
		must(t, expect(err == nil && result.Code == 0, "copy the disk: %v, %s", err, result.Stderr))
		must(t, original.Resume())
		copies[original] = start(role, role+"-copy", fleet.Process{Data: image, NoJoinFile: true})
		if role == reporter {
			says(copies[original], "reporting to Zabbix")
		} else {
			says(copies[original], "the keepers refuse")
		}
	}
	result, err := f.Zeroctl(ctx, "trust", "rotate-keys")
	must(t, expect(err == nil && result.Code == 0, "rotate-keys: %v, %s%s", err, result.Stdout, result.Stderr))
	for original, copied := range copies {
		says(original, "has replaced its key")
		must(t, expect(logged(copied, 0, "has replaced its key") != nil, "%s has replaced the key", copied.Name()))
		must(t, copied.Kill())
	}
}
