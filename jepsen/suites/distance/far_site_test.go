package distance

import (
	"context"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
)

func TestFarSite(t *testing.T)      { farSite(t, "") }
func TestMySQLFarSite(t *testing.T) { farSite(t, api.FlavorMySQL) }

// secondsAreFar puts the second keeper, proxy and server 100 ms away from all others.
func secondsAreFar(from, to int) fault.Rule {
	far := func(host int) bool { return host == 1 || host == firstProxy+1 || host == firstServer+1 }
	if far(from) == far(to) {
		return fault.Rule{}
	}
	return fault.Rule{Delay: 50 * time.Millisecond}
}

// farSite: the fleet is healthy and quiet, and reads and new primaries stay near.
func farSite(t *testing.T, flavor string) {
	s := newScene(t, flavor, secondsAreFar)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	succeeds(t, s.SplitReads(ctx, load.Table))
	atStart := s.complaints(t)
	l := s.write(t)
	awaitWrites(t, l, 800)
	succeeds(t, s.Zeroctl(ctx, nil, "status"))
	for path, lines := range s.complaints(t) {
		for _, line := range lines[len(atStart[path]):] {
			t.Errorf("a complaint: %s", line)
		}
	}

	served := func(server int) float64 {
		n, err := s.Proxies[0].Counted(ctx, "zero_proxy_replica_reads_total", s.Servers[server].Addr())
		succeeds(t, err)
		return n
	}
	far, near := served(1), served(2)
	for range 40 {
		var n int
		succeeds(t, s.dbs[0].QueryRowContext(ctx, "SELECT COUNT(*) FROM "+load.Table).Scan(&n))
	}
	far, near = served(1)-far, served(2)-near
	if far > 0 || near == 0 {
		t.Errorf("the far replica has served %v reads, and the near one %v", far, near)
	}

	moved := func(from, want int) {
		t.Helper()
		got, err := s.AwaitSuccessor(ctx, from)
		succeeds(t, err)
		if got != want {
			t.Fatalf("the primary moved from server %d to %d, want %d", from, got, want)
		}
	}
	succeeds(t, s.Zeroctl(ctx, nil, "switchover", stage.Group, "--reason", "patch"))
	moved(0, 2)
	succeeds(t, s.Healthy(ctx))
	_, err := s.Fleet.Switch(ctx, stage.Group, 0, "the far server is now the first replica of the list again")
	succeeds(t, err)
	succeeds(t, s.Healthy(ctx))
	succeeds(t, s.Servers[0].Kill())
	moved(0, 2)

	// Without a near keeper, every election and every lease needs the far one.
	leader, err := s.Fleet.Leader(ctx)
	succeeds(t, err)
	if leader == s.Keepers[1] {
		leader = s.Keepers[0]
	}
	succeeds(t, leader.Kill())
	_, err = s.Fleet.Leader(ctx)
	succeeds(t, err)
	awaitWrites(t, l, 50)
}

var complaint = regexp.MustCompile(`.*\[(WARN|ERROR)\].*`)

// complaints returns the daemons' warnings and errors, by log.
func (s scene) complaints(t *testing.T) map[string][]string {
	t.Helper()
	found := map[string][]string{}
	read := func(path string) {
		text, err := os.ReadFile(path)
		succeeds(t, err)
		found[path] = complaint.FindAllString(string(text), -1)
	}
	for _, k := range s.Keepers {
		read(k.LogPath())
	}
	for _, p := range s.Proxies {
		read(p.LogPath())
	}
	for _, a := range s.Agents {
		read(a.LogPath())
	}
	return found
}
