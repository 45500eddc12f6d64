package security

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

// unflagged returns three keepers on hosts of their own, which have neither a join file nor --bootstrap-open.
func unflagged(t *testing.T) (*fleet.Fleet, []*fleet.Keeper) {
	t.Parallel()
	f := newFleet(t, fleet.Options{Hosts: 3, Trust: api.TrustOpen})
	var configs []fleet.KeeperConfig
	for i := range 3 {
		configs = append(configs, fleet.KeeperConfig{
			Process: fleet.Process{Host: f.Host(i), KillOnClose: true}, Args: []string{"--bootstrap-open=false", "--join-file", filepath.Join(f.Dir(), "late.join")},
		})
	}
	keepers, err := f.NewKeepers(t.Context(), configs...)
	must(t, err)
	return f, keepers
}

func TestKeepersWaitForTheirJoinFile(t *testing.T) {
	f, keepers := unflagged(t)
	for _, k := range keepers {
		must(t, k.Launch())
	}
	for _, k := range keepers {
		await(t, func(ctx context.Context) error {
			_, body, err := fleet.Get(ctx, k.URL("/readyz"))
			return expect(strings.Contains(string(body), "--bootstrap-open"), "%s: %s, %v", k.Name(), body, err)
		})
	}
	file, err := f.FirstJoinFile(t.Context(), "zerokeeper")
	must(t, err)
	must(t, os.Link(file, filepath.Join(f.Dir(), "late.join")))
	await(t, func(ctx context.Context) error {
		status, err := f.Ctl(ctx, "trust", "status", "-o", "json")
		return expect(strings.Contains(status, `"mode": "closed"`), "%s, %v", status, err)
	})
	_, err = f.Ctl(t.Context(), "--identity", "none", "section", "put", "a", "b", "c")
	must(t, expect(err != nil, "a caller without a certificate has written"))
}

func TestOnlyAFlagFoundsAnOpenGroup(t *testing.T) {
	f, keepers := unflagged(t)
	ctx, last := t.Context(), keepers[2]
	bin, err := f.BinDir(ctx)
	must(t, err)
	lone, err := f.Run(ctx, filepath.Join(bin, "zerokeeper"), "--data", "lone", "--listen", last.Addr(), "--http=", "--bootstrap-expect", "1")
	must(t, err)
	must(t, expect(lone.Code == daemon.ExitNoRestart && strings.Contains(lone.Stderr, "--bootstrap-open"), "a lone keeper: %+v", lone))

	for _, k := range keepers {
		must(t, k.Launch("--bootstrap-open"))
	}
	for _, k := range keepers {
		await(t, func(ctx context.Context) error { return k.Probe(ctx, "/readyz") })
	}

	// The group exists, so it needs the flag no more: neither for a restart, nor for a keeper that has lost its disk.
	for _, k := range keepers {
		must(t, k.Stop(ctx))
	}
	must(t, os.RemoveAll(filepath.Join(last.Dir(), "data")))
	must(t, fleet.StartAll(ctx, keepers[:2]...))
	_, err = f.Ctl(ctx, "member", "remove", last.Name())
	must(t, err)
	must(t, last.Start(ctx))
}
