package rebuilds

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fault/disk"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// oneSite keeps sites apart. An agent's mount namespace would hold another site's volumes, which could then not be remounted.
var oneSite sync.Mutex

// site is three keepers, a proxy and three servers on one power supply. Each data directory of a keeper, an agent or a server is an
// ext4 of its own, and the agents read their boot id from a file.
type site struct {
	*testing.T
	*stage.Stage
	bootID  string
	volumes []*disk.Ext4
	rows    int // acknowledged
}

const powerTable = stage.Database + ".powered"

func newSite(t *testing.T, flavor string, cfg stage.Config) *site {
	testkit.Need(t, "unshare", "mount")
	oneSite.Lock()
	t.Cleanup(oneSite.Unlock)
	f := fleet.ForTest(t, fleet.Options{Flavor: flavor, Hosts: 7})
	s := &site{T: t, bootID: filepath.Join(f.Dir(), "boot_id")}
	s.boot()
	cfg.Proxies = 1
	cfg.AgentArgs = []string{"--guard=false"} // a guard would outlive the cut
	cfg.AgentWrapper = []string{"unshare", "--mount", "sh", "-c", `mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"`, s.bootID}
	cfg.BeforeStart = func(made *stage.Stage) {
		s.Stage = made
		for i, server := range s.Servers {
			s.mount(filepath.Join(s.Keepers[i].Dir(), "data"))
			s.mount(server.DataDir())
			s.mount(filepath.Join(s.Agents[i].Dir(), "data"))
		}
		t.Cleanup(s.kill) // before the volumes are closed
	}
	_, err := stage.Set(t.Context(), f, cfg)
	s.must(err)
	s.must(s.Servers[0].Exec(t.Context(), "CREATE TABLE "+powerTable+" (id INT PRIMARY KEY, pad TEXT)"))
	return s
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) await(what string, check func(context.Context) error) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), 90*time.Second)
	defer cancel()
	if err := testkit.Poll(ctx, 200*time.Millisecond, check); err != nil {
		s.Fatalf("%s: %v", what, err)
	}
}

// mount moves a directory onto a volume.
func (s *site) mount(dir string) {
	s.must(os.MkdirAll(dir, 0o700))
	s.must(os.Rename(dir, dir+".plain"))
	volume, err := disk.NewExt4(s.Context(), disk.Config{Dir: dir, Image: dir + ".img", SizeMiB: 4096})
	if errors.Is(err, fault.ErrUnsupported) {
		testkit.Missing(s, "ext4 on a loop device", err)
	}
	s.must(err)
	s.Cleanup(func() { s.must(volume.Close()) })
	s.volumes = append(s.volumes, volume)
	if files, err := os.ReadDir(dir + ".plain"); err != nil || len(files) > 0 {
		_, err = disk.CopyTree(dir, dir+".plain")
		s.must(err)
	}
	s.must(errors.Join(os.Chmod(dir, 0o700), os.RemoveAll(dir+".plain")))
}

func (s *site) boot() { s.must(os.WriteFile(s.bootID, []byte(rand.Text()), 0o600)) }

// processes has the keepers first and the servers last, so that nobody reacts to the end of another.
func (s *site) processes() []*fleet.Proc {
	list := []*fleet.Proc{s.Keepers[0].Proc, s.Keepers[1].Proc, s.Keepers[2].Proc, s.Proxies[0].Proc}
	for _, a := range s.Agents {
		list = append(list, a.Proc)
	}
	for _, server := range s.Servers {
		list = append(list, server.Proc)
	}
	return list
}

func (s *site) kill() {
	for _, p := range s.processes() {
		if p.Running() {
			s.must(p.Kill())
		}
	}
}

// cut ends every process, drops the pages that were not synced, and changes the boot id.
func (s *site) cut() {
	s.kill()
	for _, volume := range s.volumes {
		s.must(volume.PowerCut(false))
	}
	for _, volume := range s.volumes {
		s.must(volume.Restore())
	}
	s.boot()
}

// cutWithLag cuts the power while the replicas have acknowledged rows only in their relay logs.
func (s *site) cutWithLag() { s.cutDuringLag(func() {}) }

// cutDuringLag is cutWithLag with a last step before the cut.
func (s *site) cutDuringLag(last func()) {
	s.write(20)
	s.must(s.CaughtUp(s.Context(), 0))
	for _, replica := range s.Servers[1:] {
		reader, err := replica.DB().Conn(s.Context())
		s.must(err)
		defer reader.Close()
		_, err = reader.ExecContext(s.Context(), "LOCK TABLES "+powerTable+" READ")
		s.must(err)
	}
	s.write(40)
	last()
	s.cut()
}

// powerOn starts the keepers and the proxy if they are down, and these hosts. Each server waits as under await-start.
func (s *site) powerOn(hosts ...int) {
	if !s.Keepers[0].Running() {
		s.must(fleet.StartAll(s.Context(), s.Keepers...))
		s.must(s.Proxies[0].Launch())
	}
	for _, i := range hosts {
		s.must(s.Agents[i].Launch())
	}
	var starts sync.WaitGroup
	defer starts.Wait()
	for _, i := range hosts {
		s.awaitStart(i)
		starts.Go(func() {
			if err := s.StartServer(s.Context(), i); err != nil {
				s.Error(err)
			}
		})
	}
}

// awaitStart waits as the server's unit does. A primary's agent that starts beside a server in crash recovery cannot make it
// read-only, and kills it (R15).
func (s *site) awaitStart(i int) {
	s.Helper()
	s.await("the agent lets its server start", func(ctx context.Context) error { return s.Agents[i].Probe(ctx, "/startz") })
}

// write inserts rows through the proxy.
func (s *site) write(rows int) {
	db, err := s.Open(s.Proxies[0])
	s.must(err)
	defer db.Close()
	for range rows {
		_, err := db.ExecContext(s.Context(), fmt.Sprintf("INSERT INTO %s VALUES (%d, REPEAT('x', 1000))", powerTable, s.rows))
		s.must(err)
		s.rows++
	}
}

func (s *site) count(server int) int {
	text, err := s.Servers[server].Value(s.Context(), "SELECT COUNT(*) FROM "+powerTable)
	s.must(err)
	n, err := strconv.Atoi(text)
	s.must(err)
	return n
}

// says waits until zeroctl prints a text, and returns all that it printed, with single spaces.
func (s *site) says(want string, args ...string) (printed string) {
	s.Helper()
	s.await("zeroctl says "+want, func(ctx context.Context) error {
		r, err := s.Fleet.Zeroctl(ctx, args...)
		printed = strings.Join(strings.Fields(r.Stdout+r.Stderr), " ")
		return errors.Join(err, expect(strings.Contains(printed, want), "it says %s", printed))
	})
	return printed
}

// whole checks that the first server is still the primary, takes writes, and that every server has every acknowledged row.
func (s *site) whole() {
	s.Helper()
	s.must(s.Healthy(s.Context()))
	if primary := s.writable(); primary != 0 {
		s.Fatalf("the primary has moved to %s", s.Servers[primary].Name())
	}
	s.write(1)
	s.must(s.CaughtUp(s.Context(), 0))
	for i, server := range s.Servers {
		if n := s.count(i); n != s.rows {
			s.Fatalf("%s has %d of %d acknowledged rows", server.Name(), n, s.rows)
		}
	}
}

// writable waits for a writable server.
func (s *site) writable() (index int) {
	s.Helper()
	s.await("a primary opens", func(ctx context.Context) error {
		for index = range s.Servers {
			if value, err := s.Servers[index].Value(ctx, "SELECT @@read_only IN ('0', 'OFF')"); err == nil && value == "1" {
				return nil
			}
		}
		r, err := s.Fleet.Zeroctl(ctx, "status")
		return errors.Join(err, fmt.Errorf("status says %s", r.Stdout))
	})
	return index
}
