package rolestate

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/durable"
)

// testHost is a replica's host, with the agent's files and the relay log in one directory.
type testHost struct {
	*testing.T
	dir   string
	store *Store
}

func (h *testHost) must(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (h *testHost) path(name string) string { return filepath.Join(h.dir, name) }

func (h *testHost) change(f func(*Memory)) {
	m := h.store.Get()
	f(&m)
	h.must(h.store.Write(m))
}

func (h *testHost) do(event string) {
	var err error
	switch event {
	case "start":
		h.store, err = Open(h.dir, "db2:3306", "", hclog.NewNullLogger())
	case "stop":
		err = h.store.Close()
	case "kill":
		err = h.store.lock.Close()
	case "boot":
		var stored Host
		_, err = durable.ReadJSON(h.path("host.json"), &stored)
		stored.Boot = "an earlier boot"
		h.must(durable.WriteJSON(h.path("host.json"), stored))
	case "follow":
		err = os.WriteFile(h.path("relay.000009"), make([]byte, 100), 0o600)
		h.change(func(m *Memory) { m.Role, m.Host.RelayLog = RoleNotPrimary, h.path("relay") })
	case "shutdown", "later-shutdown":
		name := map[string]string{"shutdown": "relay.000009", "later-shutdown": "relay.000010"}[event]
		err = os.WriteFile(h.path(name), append(make([]byte, 100), []byte{4: 3, 9: 23, 22: 0}...), 0o600)
	case "sync", "nosync":
		h.change(func(m *Memory) { m.Host.Syncs = event == "sync" })
	case "promote":
		h.change(func(m *Memory) { m.Role = RolePrimary })
	case "catch-up":
		h.change(func(m *Memory) { m.Host = m.Host.Settled() })
	case "released":
		h.must(os.Remove(h.path("host.json")))
		err = os.WriteFile(h.path("received.json"), []byte("{}"), 0o600)
	case "long-ago":
		err = os.Chtimes(h.path("received.json"), time.Time{}, time.Unix(1, 0))
	case "damage":
		err = os.WriteFile(h.path("host.json"), []byte("{"), 0o600)
	default:
		h.Fatalf("no event %q", event)
	}
	h.must(err)
}

// R36: only a clean shutdown, a synced relay log or a catch-up lets a replica vouch after its host's restart.
func TestHostRestarts(t *testing.T) {
	running, clean := Host{}, Host{Booted: true}
	synced, dropped := Host{Booted: true, Crashed: true}, Host{Booted: true, Crashed: true, Dropped: true}
	for events, want := range map[string]Host{
		"kill":                               running,
		"stop":                               running,
		"kill boot":                          dropped,
		"stop boot":                          dropped,
		"stop boot later-shutdown":           dropped,
		"stop shutdown boot":                 clean,
		"shutdown stop boot":                 clean,
		"shutdown stop start kill boot":      dropped,
		"kill boot start stop":               dropped,
		"kill boot start shutdown stop boot": dropped,
		"kill boot start sync kill boot":     dropped,
		"kill boot start catch-up kill":      running,
		"sync kill boot":                     synced,
		"sync nosync kill boot":              dropped,
		"promote kill boot":                  clean,
		"kill released":                      running,
		"kill released long-ago":             dropped,
		"kill damage":                        dropped,
	} {
		t.Run(events, func(t *testing.T) {
			h := &testHost{T: t, dir: t.TempDir()}
			for event := range strings.FieldsSeq("start follow " + events + " start") {
				h.do(event)
			}
			defer h.do("stop")
			if got := h.store.Get().Host; (Host{Booted: got.Booted, Crashed: got.Crashed, Dropped: got.Dropped}) != want {
				t.Errorf("the agent knows %+v, want %+v", got, want)
			}
		})
	}
}
