package snapshots

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/api"
)

// rig is a storage, a clock and the keepers of one cluster.
type rig struct {
	*testing.T
	dir     string
	archive backup.Archive
	clock   time.Time

	clusterID, configID, state string
	saves                      int
}

func newRig(t *testing.T) *rig {
	r := &rig{T: t, dir: t.TempDir(), clock: time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC), clusterID: "aa", configID: "1.0.0", state: "the state"}
	s, err := store.Open(store.Config{Location: r.dir})
	r.must(err)
	r.archive = backup.Archive{Store: s, Group: "orders"}
	return r
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) live(context.Context, string) (live, error) {
	info := api.ConfigInfo{Cluster: "shop", ConfigID: r.configID}
	return live{r.clusterID, api.ConfigShowAnswer{ConfigInfo: info, Content: "version " + r.configID}}, nil
}

// save is interrupted once, as by a change of the leader.
func (r *rig) save(_ context.Context, open func() (io.Writer, error)) (uint64, error) {
	r.saves++
	for _, text := range []string{strings.Repeat("an interrupted stream ", 50_000), r.state} {
		w, err := open()
		r.must(err)
		_, err = io.WriteString(w, text)
		r.must(err)
	}
	return 7, nil
}

func (r *rig) agent(primary bool) *Schedule {
	s := New(Config{
		Storage: r.archive.Store, Keys: r.archive.Keys, Dir: r.TempDir(), Every: time.Hour, Keep: 3,
		Group: func() (string, bool, error) { return "orders", primary, nil }, Logger: hclog.NewNullLogger(), Registry: prometheus.NewRegistry(),
	})
	s.source, s.now = r, func() time.Time { return r.clock }
	return s
}

// after lets time pass, and gives each agent a round.
func (r *rig) after(d time.Duration, agents ...*Schedule) {
	r.clock = r.clock.Add(d)
	for _, s := range agents {
		s.round(r.Context())
	}
}

func (r *rig) holds(what string, saves, objects int) {
	r.Helper()
	found, err := r.archive.Store.List(r.Context(), root(r.archive))
	r.must(err)
	if r.saves != saves || len(found) != objects {
		r.Fatalf("%s: %d saves and %d objects, want %d and %d: %v", what, r.saves, len(found), saves, objects, found)
	}
}

func (r *rig) newest(before time.Time) Manifest {
	r.Helper()
	e, err := Newest(r.Context(), r.archive, before)
	r.must(err)
	m, err := e.Manifest(r.Context(), r.archive)
	r.must(err)
	return m
}

func TestSchedule(t *testing.T) {
	r := newRig(t)
	primary, replica := r.agent(true), r.agent(false)
	r.after(0, replica, primary)
	r.after(standBy, replica, primary, r.agent(true))
	r.holds("the first, however many agents look", 1, 3)
	r.configID, r.state = "1.1.0", "a later state"
	r.after(time.Second, replica, primary)
	r.holds("a new configuration", 2, 6)
	m := r.newest(time.Time{})
	state, err := m.State(t.Context(), r.archive)
	r.must(err)
	config, err := m.Config(t.Context(), r.archive)
	r.must(err)
	if string(state) != r.state || string(config) != "version 1.1.0" || m.Index != 7 || r.newest(m.Time).ConfigID != "1.0.0" {
		t.Errorf("%+v has %.30q and %q", m, state, config)
	}
	r.after(standBy, replica)
	r.after(time.Hour, replica)
	r.holds("a replica waits for the primary", 2, 6)
	r.after(standBy, replica)
	r.holds("a replica stands in", 3, 9)
	r.after(time.Hour, primary)
	r.holds("the oldest expires", 4, 9)

	r.clusterID = "bb"
	for range 5 {
		r.after(time.Hour, primary)
	}
	r.holds("a successor spares the former cluster's", 9, 18)
}

func TestClockOfAnotherAgent(t *testing.T) {
	r := newRig(t)
	r.after(24*time.Hour, r.agent(true))
	r.after(-24*time.Hour, r.agent(true))
	r.holds("a snapshot from the future neither counts nor stays", 2, 3)
}

// refusing is a storage that takes no manifest.
type refusing struct{ store.Store }

func (s refusing) Put(ctx context.Context, key string, r io.Reader) error {
	if strings.HasSuffix(key, manifestSuffix) {
		return store.ErrFull
	}
	return s.Store.Put(ctx, key, r)
}

func TestFailureIsAnAlarm(t *testing.T) {
	r := newRig(t)
	s := r.agent(true)
	r.after(0, s)
	s.cfg.Storage = refusing{r.archive.Store}
	r.after(time.Hour, s)
	if s.alarm() != "" {
		t.Errorf("a first failure is an alarm: %s", s.alarm())
	}
	r.after(abandoned, s)
	if late, _ := s.overdue(); late != abandoned || !strings.Contains(s.alarm(), store.ErrFull.Error()) {
		t.Errorf("overdue for %v, with the alarm %q", late, s.alarm())
	}
	r.holds("the good snapshot stays, and the first failure's remains go", 3, 5)
	s.cfg.Storage = r.archive.Store
	r.after(time.Second, s)
	if s.alarm() != "" {
		t.Errorf("after the repair: %s", s.alarm())
	}
	s.begin() // an upload that hangs
	r.after(patience)
	if !strings.Contains(s.alarm(), "overdue") {
		t.Errorf("a hanging upload gives the alarm %q", s.alarm())
	}
}

func TestEncryptionAndDamage(t *testing.T) {
	r := newRig(t)
	keyFile, recipient, err := crypt.Generate()
	r.must(err)
	r.archive.Keys, err = crypt.New([]string{recipient})
	r.must(err)
	r.after(0, r.agent(true))
	m := r.newest(time.Time{})
	r.must(m.Verify(t.Context(), r.archive))
	if _, err := m.State(t.Context(), r.archive); !errors.Is(err, crypt.ErrNoKey) {
		t.Errorf("without the key: %v", err)
	}
	reader := r.archive
	reader.Keys, err = reader.Keys.With(keyFile)
	r.must(err)
	if state, err := m.State(t.Context(), reader); err != nil || string(state) != r.state {
		t.Errorf("with the key: %q, %v", state, err)
	}
	for _, suffix := range []string{stateSuffix, configSuffix} {
		file := filepath.Join(r.dir, m.key(reader, suffix))
		stored, err := os.ReadFile(file)
		r.must(err)
		if !crypt.Encrypted(stored) {
			t.Errorf("%s is plain text", file)
		}
		r.must(os.WriteFile(file, bytes.ToUpper(stored), 0o600))
	}
	if _, err := m.Config(t.Context(), reader); !errors.Is(err, store.ErrCorrupt) || !errors.Is(m.Verify(t.Context(), r.archive), store.ErrCorrupt) {
		t.Errorf("a damaged object: %v", err)
	}

	r.archive.Keys = nil
	plain := r.agent(true)
	r.after(time.Hour, plain)
	if _, err := plain.overdue(); !errors.Is(err, crypt.ErrPlainText) {
		t.Errorf("an agent without the recipients: %v", err)
	}
}
