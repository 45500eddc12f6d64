package e2e

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/x509"
	"database/sql"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// TestRotation replaces every key and the CA under load. With -long it does so ten more times, and then loses the CA's key everywhere.
func TestRotation(t *testing.T) {
	fleet.Variant(t, "TestFleet")
	t.Parallel()
	ctx, f := limit(t, 5*time.Minute), fleet.ForTest(t, fleet.Options{Trust: api.TrustClosed, KeepOnFailure: true})
	t.Cleanup(func() {
		if t.Failed() {
			showLogs(t, f)
		}
	})
	set, err := stage.Set(ctx, f, stage.Config{Servers: 2})
	succeeds(t, err)
	s := &scene{set}
	acts := []act{{"under load", s.rotateUnderLoad}}
	if *long {
		acts = append(acts, act{"the CA's key is lost", s.caKeyLost})
	}
	s.play(t, ctx, acts)
}

func (s *scene) rotateUnderLoad(t *testing.T, ctx context.Context) {
	dir, off := t.TempDir(), s.Proxies[1]
	viewer, outdated := filepath.Join(dir, "viewer.pem"), filepath.Join(dir, "outdated.pem")
	s.ctl(t, ctx, exitOK, "trust", "issue", "viewer", "vera", "--out", viewer)
	text, err := os.ReadFile(viewer)
	succeeds(t, errors.Join(err, os.WriteFile(outdated, text, 0o600)))

	db, err := s.Open(s.Proxies[0])
	succeeds(t, err)
	defer db.Close()
	succeeds(t, load.Prepare(ctx, db))
	writers := load.Start(ctx, load.Config{DBs: []*sql.DB{db}, Connections: 2, Every: 10 * time.Millisecond, Timeout: settled})
	defer writers.Stop()
	commands, stopCommands := s.keepCalling(t, ctx)
	defer stopCommands()

	// replaceCA lets the viewer confirm last, when no running zeroctl can have read the operator's former file.
	replaceCA := func(meanwhile func()) {
		has(t, "rotate-ca", s.ctl(t, ctx, exitUnhealthy, "trust", "rotate-ca", "--dir", dir, "--wait", "0").Stdout, "viewer vera has not confirmed")
		meanwhile()
		s.rotationWaitsFor(t, ctx, "vera")
		before := commands.Load()
		testkit.Eventually(t, "zeroctl runs with the renewed file", func() bool { return commands.Load() > before+1 })
		s.ctl(t, ctx, exitOK, "trust", "renew", "--identity", viewer)
		eventually(t, ctx, settled, "the old CA retires", func(ctx context.Context) error { return s.Zeroctl(ctx, nil, "trust", "rotation") })
	}
	s.ctl(t, ctx, exitOK, "trust", "rotate-keys")
	daemons := len(s.Keepers) + len(s.Proxies) + len(s.Agents)
	testkit.Eventually(t, "every daemon logs its new key", func() bool { return len(grep(t, s.Fleet, regexp.MustCompile("has replaced its key"))) == daemons })
	succeeds(t, off.Stop(ctx))
	replaceCA(func() {
		s.rotationWaitsFor(t, ctx, off.Name(), "vera")
		succeeds(t, off.Start(ctx))
	})
	for i := 0; *long && i < 10; i++ {
		s.ctl(t, ctx, exitOK, "trust", "rotate-keys")
		replaceCA(func() {})
	}
	eventually(t, ctx, settled, "every keeper refuses a file of the retired CA", func(ctx context.Context) error {
		result, err := s.Fleet.Zeroctl(ctx, "group", "list", "--identity", outdated)
		if err == nil && (result.Code != exitRefused || !strings.Contains(result.Stderr, "rotate-ca")) {
			err = fmt.Errorf("exit %d: %s", result.Code, result.Stderr)
		}
		return err
	})
	s.ctl(t, ctx, exitOK, "group", "list", "--identity", viewer)
	s.ctl(t, ctx, exitOK, "trust", "revoke", "viewer", "vera")

	stopCommands()
	writers.Stop()
	acknowledged, _ := writers.Acknowledged()
	t.Logf("%d writes, longest pause %v; %d runs of zeroctl", acknowledged, writers.Gap(writers.Span()), commands.Load())
	if failures := writers.Failures(writers.Span()); len(failures) > 0 || acknowledged == 0 {
		t.Errorf("%d writes, and the errors %v", acknowledged, failures)
	}
	succeeds(t, s.Agents[1].Restart(ctx)) // from its rotated files
	s.caKeyStaysInItsFile(t, ctx)
}

// caKeyStaysInItsFile searches the Raft logs, a snapshot and the daemons' logs for the key that rotate-ca has sent to the keepers.
func (s *scene) caKeyStaysInItsFile(t *testing.T, ctx context.Context) {
	own := filepath.Join(s.Keepers[0].Dir(), "data", "trust", "ca.key")
	text, err := os.ReadFile(own)
	succeeds(t, err)
	var forms [][]byte
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if key, err := x509.ParsePKCS8PrivateKey(block.Bytes); err == nil { // the other blocks are certificates
			raw, err := key.(*ecdsa.PrivateKey).Bytes()
			succeeds(t, err)
			forms = append(forms, raw, bytes.Split(pem.EncodeToMemory(block), []byte("\n"))[2])
		}
	}
	snapshot := filepath.Join(t.TempDir(), "snapshot")
	s.ctl(t, ctx, exitOK, "snapshot", "save", snapshot)
	files := append(logs(t, s.Fleet), snapshot, own)
	for _, k := range s.Keepers {
		files = append(files, filepath.Join(k.Dir(), "data", "raft.db"))
	}
	for _, file := range files {
		content, err := os.ReadFile(file)
		succeeds(t, err)
		if found := slices.ContainsFunc(forms, func(form []byte) bool { return bytes.Contains(content, form) }); found != (file == own) {
			t.Errorf("%s has the CA's key: %t", file, found)
		}
	}
}

// keepCalling writes a section again and again. Each run of zeroctl makes new handshakes.
func (s *scene) keepCalling(t *testing.T, ctx context.Context) (runs *atomic.Int64, stop func()) {
	runs = new(atomic.Int64)
	var stopped atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		for ; !stopped.Load() && ctx.Err() == nil; runs.Add(1) {
			if _, err := s.Fleet.Ctl(ctx, "section", "put", "rotation", "key", "value"); err != nil {
				t.Error(err)
			}
		}
	})
	return runs, func() { stopped.Store(true); running.Wait() }
}

func (s *scene) rotationWaitsFor(t *testing.T, ctx context.Context, want ...string) {
	t.Helper()
	eventually(t, ctx, settled, fmt.Sprint("the rotation waits for ", want), func(ctx context.Context) error {
		var now api.RotationAnswer
		zeroctlJSON(t, ctx, s.Fleet, exitUnhealthy, &now, "trust", "rotation")
		if !slices.EqualFunc(now.OldCA, want, func(s api.Straggler, name string) bool { return s.Name == name }) {
			return fmt.Errorf("it waits for %+v", now.OldCA)
		}
		return nil
	})
}

// caKeyLost: the keepers' join file has a retired CA, so the files ca.key are the only copies.
func (s *scene) caKeyLost(t *testing.T, ctx context.Context) {
	key := func(k *fleet.Keeper) string { return filepath.Join(k.Dir(), "data", "trust", "ca.key") }
	lose := func(keepers []*fleet.Keeper) {
		for _, k := range keepers {
			succeeds(t, errors.Join(k.Kill(), os.Remove(key(k))))
		}
		startKeepers(t, ctx, keepers)
	}
	lose(s.Keepers[:1])
	testkit.Eventually(t, "the keeper fetches the key", func() bool { _, err := os.Stat(key(s.Keepers[0])); return err == nil })

	lose(s.Keepers)
	eventually(t, ctx, settled, "status names the lost key", func(ctx context.Context) error {
		result, err := s.Fleet.Zeroctl(ctx, "status")
		if err == nil && !strings.Contains(result.Stdout, "no other keeper has it") {
			err = fmt.Errorf("exit %d:\n%s%s", result.Code, result.Stdout, result.Stderr)
		}
		return err
	})
	has(t, "rotate-keys", s.ctl(t, ctx, exitRefused, "trust", "rotate-keys").Stderr, "lacks the CA's key")
	t.Log(s.ctl(t, ctx, exitOK, "trust", "rotate-ca", "--dir", t.TempDir()))
	s.ctl(t, ctx, exitOK, "trust", "rotate-keys")
	s.healthy(t, ctx)
	s.switchTo(t, ctx, 1)
}
