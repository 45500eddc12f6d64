package security

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// pods is a fleet whose daemons share the files of trust.InitStanding.
type pods struct {
	*fleet.Fleet
	t *testing.T
}

func startPods(t *testing.T) pods {
	p := pods{newFleet(t, fleet.Options{Trust: api.TrustClosed}), t}
	files, err := trust.InitStanding(cluster)
	must(t, err)
	for name, content := range map[string][]byte{"keeper.join": files.Keeper, "proxy.join": files.Proxy, "operator.pem": files.Operator, "viewer.pem": files.Viewer} {
		must(t, os.WriteFile(p.file(name), content, 0o600))
	}
	k := fleet.KeeperConfig{Process: fleet.Process{NoJoinFile: true}, Args: []string{"--join-file", p.file("keeper.join")}}
	keepers, err := p.NewKeepers(t.Context(), k, k, k)
	must(t, err)
	must(t, fleet.StartAll(t.Context(), keepers...))
	p.shows(true, `(?s)k1.*k2.*k3`, "trust", "list")
	return p
}

func (p pods) file(name string) string { return filepath.Join(p.Dir(), name) }

func (p pods) try(args ...string) (string, error) {
	return p.Ctl(p.t.Context(), append([]string{"--identity", p.file("operator.pem")}, args...)...)
}

func (p pods) ctl(args ...string) string {
	p.t.Helper()
	out, err := p.try(args...)
	must(p.t, err)
	return out
}

// shows waits until a command succeeds, with or without the pattern in its output.
func (p pods) shows(want bool, pattern string, args ...string) {
	p.t.Helper()
	await(p.t, func(context.Context) error {
		out, err := p.try(args...)
		return errors.Join(err, expect(regexp.MustCompile(pattern).MatchString(out) == want, "%v: want %s to be %v in %s", args, pattern, want, out))
	})
}

func (p pods) logs(d *fleet.Daemon, pattern string) (found string) {
	p.t.Helper()
	await(p.t, func(context.Context) error {
		log, err := os.ReadFile(d.LogPath())
		found = string(regexp.MustCompile(pattern).Find(log))
		return errors.Join(err, expect(found != "", "%s has not logged %s", d.Name(), pattern))
	})
	return found
}

func (p pods) proxy(name string) *fleet.Proxy {
	p.t.Helper()
	proxy, err := p.StartProxy(p.t.Context(), fleet.ProxyConfig{
		Name: name, Cluster: cluster, Args: []string{"--join-file", p.file("proxy.join")},
		Process: fleet.Process{Ready: fleet.AtOnce, KillOnClose: true, NoJoinFile: true},
	})
	must(p.t, err)
	p.shows(true, name, "proxy", "list")
	return proxy
}

// loseVolume empties a keeper's directory, and runs the command that the keeper then names.
func (p pods) loseVolume(k *fleet.Keeper) {
	t := p.t
	must(t, errors.Join(k.Kill(), os.RemoveAll(filepath.Join(k.Dir(), "data")), k.Launch()))
	command := p.logs(k.Daemon, `member remove [0-9a-f]{32}`)
	p.shows(true, `(?s)`+k.Name()+`.*`+k.Name(), "trust", "list") // the removal must spare the new key
	must(t, errors.Join(k.Probe(t.Context(), "/livez"), expect(k.Probe(t.Context(), "/readyz") != nil, "a keeper outside the group is ready")))
	p.ctl(strings.Fields(command)...)
	await(t, func(ctx context.Context) error { return k.Probe(ctx, "/readyz") })
	p.shows(false, "trust-", "status", "-o", "json")
}

func TestAKeepersLostVolumeNeedsOneCommand(t *testing.T) {
	t.Parallel()
	p := startPods(t)
	p.loseVolume(p.Keepers()[0])
}

func TestProxiesComeAndGo(t *testing.T) {
	fleet.Variant(t, "TestOnlyASilentProxyOfAStandingSecretLapses")
	t.Parallel()
	p := startPods(t)
	killed, away, revoked, emptied := p.proxy("pod-killed"), p.proxy("pod-away"), p.proxy("pod-revoked"), p.proxy("pod-emptied")
	p.ctl("trust", "rotate-keys", "proxy")
	p.ctl("trust", "revoke", "proxy", "pod-revoked", "--force")
	must(t, errors.Join(killed.Kill(), away.Pause(t.Context())))
	for _, proxy := range []*fleet.Proxy{revoked, emptied} {
		must(t, errors.Join(proxy.Kill(), os.RemoveAll(filepath.Join(proxy.Dir(), "data")), proxy.Launch()))
	}
	p.logs(revoked.Daemon, "pod-revoked was revoked")
	p.shows(false, "pod-killed|pod-away", "trust", "list")
	p.shows(false, "pod-killed|pod-away|pod-revoked", "proxy", "list")
	must(t, away.Resume())
	p.shows(true, "(?s)pod-away.*pod-emptied", "proxy", "list")
}

func TestStandingFilesAfterANewCA(t *testing.T) {
	fleet.Variant(t, "TestAKeepersLostVolumeNeedsOneCommand")
	t.Parallel()
	p := startPods(t)
	p.ctl("trust", "rotate-ca", "--dir", p.Dir())
	p.ctl("trust", "issue", "viewer", "console", "--standing", "--out", p.file("next.pem"))
	for _, name := range []string{"operator.pem", "viewer.pem", "next.pem"} {
		held, err := trust.Load(p.file(name))
		must(t, errors.Join(err, expect(held.Expires().IsZero(), "%s expires", name)))
	}
	made, err := filepath.Glob(p.file("zerokeeper-*.join"))
	must(t, errors.Join(err, expect(len(made) == 1, "the new join files: %v", made)))
	must(t, os.Rename(made[0], p.file("keeper.join")))
	p.loseVolume(p.Keepers()[1])
	must(t, os.WriteFile(p.file("proxy.join"), []byte(p.ctl("trust", "standing", "proxy", "--cluster", cluster)), 0o600))
	p.proxy("pod-new")
	p.shows(true, "any in "+cluster+" +admin +never", "trust", "status")
}
