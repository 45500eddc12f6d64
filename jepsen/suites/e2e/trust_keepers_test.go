package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// trusting is three keepers and a node, which start without their join files.
type trusting struct {
	*fleet.Fleet
	node     *fleet.Proxy
	snapshot string
}

// TestKeepersTrust closes a live group of keepers, and then restores it after ever greater losses.
func TestKeepersTrust(t *testing.T) {
	t.Parallel()
	ctx := limit(t, 3*time.Minute)
	f := fleet.ForTest(t, fleet.Options{Trust: api.TrustOpen, KeepOnFailure: true})
	t.Cleanup(func() {
		if t.Failed() {
			showLogs(t, f)
		}
	})
	s := &trusting{Fleet: f, snapshot: filepath.Join(f.Dir(), "zero.snap")}
	_, err := f.StartKeepers(ctx, 3, "--join-file", s.path("zerokeeper.join"))
	succeeds(t, err)
	s.node, err = f.StartProxy(ctx, fleet.ProxyConfig{Name: "n1", Frames: true, Args: []string{"--join-file", s.path("zeroproxy.join")}})
	succeeds(t, err)
	for _, act := range []struct {
		name string
		play func(*testing.T, context.Context)
	}{
		{"join files appear", s.joinFilesAppear},
		{"a keeper makes an operator", s.localOperator},
		{"an old snapshot is restored", s.restored},
		{"the snapshot is older than the CA", s.restoredAfterRotation},
		{"the CA is lost too", s.restoredWithoutCA},
		{"a backup is older than the keeper's key", s.recoveredAfterRotation},
	} {
		if !t.Run(act.name, func(t *testing.T) { act.play(t, ctx) }) {
			return
		}
	}
}

func (s *trusting) path(name string) string { return filepath.Join(s.Dir(), name) }

func dataOf(p *fleet.Proc) string { return filepath.Join(p.Dir(), "data") }

// as runs zeroctl with the identity of that operator.
func (s *trusting) as(ctx context.Context, operator string, args ...string) (string, error) {
	return s.Ctl(ctx, append([]string{"--identity", s.path(operator + ".pem")}, args...)...)
}

func (s *trusting) must(t *testing.T, ctx context.Context, operator string, args ...string) {
	t.Helper()
	_, err := s.as(ctx, operator, args...)
	succeeds(t, err)
}

// found saves the files of a new fleet, with that operator.
func (s *trusting) found(t *testing.T, operator string) {
	files, err := trust.Init("", operator)
	succeeds(t, err)
	for name, content := range map[string][]byte{operator + ".pem": files.Operator, "zerokeeper.join": files.Keeper, "zeroproxy.join": files.Proxy} {
		succeeds(t, os.WriteFile(s.path(name), content, 0o600))
	}
}

// reaches waits until the keepers are in that mode, and the node has stored their roster.
func (s *trusting) reaches(t *testing.T, ctx context.Context, operator string, mode api.TrustMode) (status api.TrustStatusAnswer) {
	t.Helper()
	eventually(t, ctx, settled, "the mode "+string(mode), func(ctx context.Context) error {
		status = api.TrustStatusAnswer{}
		text, err := s.as(ctx, operator, "trust", "status", "-o", "json")
		if err != nil {
			return err
		}
		if err := json.Unmarshal([]byte(text), &status); err != nil {
			return err
		}
		confirmed := slices.ContainsFunc(status.Identities, func(e api.Enrolment) bool { return e.Name == "n1" && e.Holds == status.Version })
		behind := slices.ContainsFunc(status.Keepers, func(k api.KeeperTrust) bool { return k.Holds != status.Version })
		if status.Mode != mode || !confirmed || behind {
			return fmt.Errorf("the status is %s", text)
		}
		return nil
	})
	return status
}

func (s *trusting) joinFilesAppear(t *testing.T, ctx context.Context) {
	s.found(t, "ann")
	s.reaches(t, ctx, "ann", api.TrustMixed)
	s.must(t, ctx, "ann", "section", "put", "before", "the restore", "kept")
	s.must(t, ctx, "ann", "snapshot", "save", s.snapshot)
	for _, step := range [][]string{{"close", "--force"}, {"reopen", "--to", "open"}, {"close", "--force"}} {
		s.must(t, ctx, "ann", append([]string{"trust"}, step...)...)
	}
	s.reaches(t, ctx, "ann", api.TrustClosed)
}

func (s *trusting) localOperator(t *testing.T, ctx context.Context) {
	k := s.Keepers()[0]
	args := []string{"trust", "operator", "bob", "--data", dataOf(k.Proc), "--listen", k.Addr(), "--out", s.path("bob.pem")}
	has(t, "zerokeeper trust operator", run(t, ctx, s.Fleet, "zerokeeper", args...).Stderr, "operator bob of fleet")
	has(t, "a second run", run(t, ctx, s.Fleet, "zerokeeper", args...).Stderr, "file exists")
	s.must(t, ctx, "bob", "trust", "list")
	s.must(t, ctx, "ann", "trust", "revoke", "operator", "bob")
	s.reaches(t, ctx, "ann", api.TrustClosed)
	s.refuses(t, ctx, "bob", "is revoked")
}

func (s *trusting) refuses(t *testing.T, ctx context.Context, operator, reason string) {
	t.Helper()
	_, err := s.as(ctx, operator, "trust", "list")
	has(t, "zeroctl as "+operator, fmt.Sprint(err), reason)
}

// restore loses every keeper's disk, and begins a group with the snapshot on the first.
func (s *trusting) restore(t *testing.T, ctx context.Context, flags ...string) (stdout string) {
	for _, k := range s.Keepers() {
		if k.Running() {
			succeeds(t, k.Kill())
		}
		succeeds(t, os.RemoveAll(dataOf(k.Proc)))
	}
	k := s.Keepers()[0]
	args := []string{"restore", "--snapshot", s.snapshot, "--data", dataOf(k.Proc), "--name", k.Name(), "--listen", k.Addr()}
	return run(t, ctx, s.Fleet, "zerokeeper", append(args, flags...)...).Stdout
}

// restored: the snapshot is older than the closing and the revocation. The node brings both back.
func (s *trusting) restored(t *testing.T, ctx context.Context) {
	lost := s.reaches(t, ctx, "ann", api.TrustClosed).Keepers
	has(t, "zerokeeper restore", s.restore(t, ctx), "join file")
	succeeds(t, s.Keepers()[0].Start(ctx))
	s.reaches(t, ctx, "ann", api.TrustClosed)
	s.refuses(t, ctx, "bob", "is revoked")
	s.must(t, ctx, "ann", "section", "get", "before", "the restore")
	for _, k := range lost {
		s.must(t, ctx, "ann", "trust", "revoke", "keeper", k.Name, "--key", k.Identity.Key)
	}
	succeeds(t, s.Keepers()[1].Start(ctx))
	s.reaches(t, ctx, "ann", api.TrustClosed)
}

// restoredAfterRotation: the snapshot and the join file name a retired CA. A saved ca.key and the node's roster suffice.
func (s *trusting) restoredAfterRotation(t *testing.T, ctx context.Context) {
	s.must(t, ctx, "ann", "trust", "rotate-ca", "--dir", s.Dir())
	s.reaches(t, ctx, "ann", api.TrustClosed)
	eventually(t, ctx, settled, "status notes the first join file", func(ctx context.Context) error {
		result, err := s.Zeroctl(ctx, "--identity", s.path("ann.pem"), "status")
		if err == nil && !strings.Contains(result.Stdout, "the join file of keeper k1 has the CA") {
			err = fmt.Errorf("it says %s", result.Stdout+result.Stderr)
		}
		return err
	})
	k := s.Keepers()[0]
	file := filepath.Join(dataOf(k.Proc), "trust", "ca.key")
	saved, err := os.ReadFile(file)
	succeeds(t, err)
	s.restore(t, ctx, "--forget-trust")
	succeeds(t, os.Mkdir(filepath.Dir(file), 0o700), os.WriteFile(file, saved, 0o600), k.Start(ctx))
	s.reaches(t, ctx, "ann", api.TrustClosed)
}

func (s *trusting) restoredWithoutCA(t *testing.T, ctx context.Context) {
	has(t, "zerokeeper restore", s.restore(t, ctx, "--forget-trust"), "trust init")
	s.found(t, "cid")
	succeeds(t, s.Keepers()[0].Start(ctx))
	eventually(t, ctx, settled, "the node says what it needs", func(context.Context) error {
		if len(grep(t, s.Fleet, regexp.MustCompile(`cannot enrol.*stop it, and run its command .trust reset`))) == 0 {
			return fmt.Errorf("its log ends with %s", s.node.LogTail(3))
		}
		return nil
	})
	has(t, "a running keeper's reset", run(t, ctx, s.Fleet, "zerokeeper", "trust", "reset", "--data", dataOf(s.Keepers()[0].Proc)).Stderr, "another process")
	succeeds(t, s.node.Kill())
	has(t, "zeroproxy trust reset", run(t, ctx, s.Fleet, "zeroproxy", "trust", "reset", "--data", dataOf(s.node.Proc)).Stdout, "the former identity")
	succeeds(t, s.node.Start(ctx))
	s.reaches(t, ctx, "cid", api.TrustMixed)
	s.must(t, ctx, "cid", "section", "get", "before", "the restore")
}

// recoveredAfterRotation: the node knows that the key in the keeper's backup was replaced.
func (s *trusting) recoveredAfterRotation(t *testing.T, ctx context.Context) {
	k, backup := s.Keepers()[0], s.path("backup")
	key := s.reaches(t, ctx, "cid", api.TrustMixed).Keepers[0].Identity.Key
	succeeds(t, k.Stop(ctx), exec.CommandContext(ctx, "cp", "-a", dataOf(k.Proc), backup).Run(), k.Start(ctx))
	s.reaches(t, ctx, "cid", api.TrustMixed)
	s.must(t, ctx, "cid", "trust", "rotate-keys", "keeper")
	eventually(t, ctx, settled, "the node stores the keeper's new key", func(context.Context) error {
		held, err := trust.Open(filepath.Join(dataOf(s.node.Proc), "trust"))
		if err == nil && held.Roster().Keys[api.KeyIndex(key)].Generation == 0 {
			err = fmt.Errorf("it has roster %d", held.Roster().Version)
		}
		return err
	})
	succeeds(t, k.Kill(), os.RemoveAll(dataOf(k.Proc)), os.Rename(backup, dataOf(k.Proc)))
	recovered := run(t, ctx, s.Fleet, "zerokeeper", "recover", "--data", dataOf(k.Proc), "--listen", k.Addr(), "--alone", "--yes")
	has(t, "zerokeeper recover", recovered.Stdout, "has a new key")
	succeeds(t, k.Start(ctx))
	s.reaches(t, ctx, "cid", api.TrustMixed)
}
