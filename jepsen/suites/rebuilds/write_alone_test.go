package rebuilds

import (
	"context"
	"database/sql"
	"errors"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// R44: either of two servers goes on without the other, and no acknowledged row is lost.
func TestWriteAlone(t *testing.T) { writeAlone(t, testkit.FlavorMariaDB) }

// R44 on MySQL.
func TestMySQLWriteAlone(t *testing.T) {
	fleet.Variant(t, "TestWriteAlone")
	testkit.NeedMySQL(t)
	writeAlone(t, testkit.FlavorMySQL)
}

func writeAlone(t *testing.T, flavor string) {
	testkit.Need(t, "nsenter")
	t.Parallel()
	for _, c := range []struct {
		name string
		long bool
		play func(*twoServers)
	}{
		{"crashes", false, (*twoServers).crashes},
		{"stops and gaps", true, (*twoServers).stopsAndGaps},
		{"power cuts", true, (*twoServers).powerCuts},
		{"lone writer lost", true, (*twoServers).loneWriterLost},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.long {
				onlyLong(t)
			}
			s := &twoServers{site: newSite(t, flavor, stage.Config{
				Servers: 2, Replay: true, Switch: []string{"write_alone: true", "auto_ack_after: 0s"},
			})}
			var err error
			s.db, err = s.Open(s.Proxies[0])
			s.must(err)
			defer s.db.Close()
			c.play(s)
		})
	}
}

// firstServerHost follows the hosts of the keepers and the proxy.
const firstServerHost = 4

// twoServers is a site whose group has write_alone. Nobody stops a server for a clone, so a server that needs one fails the test.
type twoServers struct {
	*site
	db *sql.DB
}

func (s *twoServers) crashes() {
	s.survives("the replica's crash", func() { s.must(s.Servers[1].Kill()) })
	s.must(s.Servers[0].Kill())
	s.must(s.RestartServer(s.Context(), 1))
	s.says("has written in asynchronous fallback", "status")
	s.must(s.RestartServer(s.Context(), 0))
	s.paired(0)
	s.survives("the primary's crash", func() { s.must(s.Servers[0].Kill()) })
	s.must(s.RestartServer(s.Context(), 0))
	s.paired(1)
}

func (s *twoServers) stopsAndGaps() {
	const replicaHost = firstServerHost + 1
	s.survives("the replica's gap", func() { s.isolate(replicaHost) })
	s.isolate()
	s.paired(0)
	s.survives("the replica's gap during a slow election", func() { // R43
		s.isolate(replicaHost, 0, 1)
		s.await("the primary's lease ends", func(context.Context) error {
			return expect(strings.Contains(s.Agents[0].LogTail(20), "read_only=1 is pending"), "its agent has not said so")
		})
		s.isolate(replicaHost, 0)
	})
	s.isolate()
	s.paired(0)
	s.survives("the replica's stop", func() { s.stop(1) })
	s.must(s.RestartServer(s.Context(), 1))
	s.paired(0)
	s.survives("the primary's stop", func() { s.stop(0) })
	s.must(s.RestartServer(s.Context(), 0))
	s.paired(1)
}

func (s *twoServers) powerCuts() {
	s.survives("the replica's power cut", func() { s.cutHost(1) })
	s.cutHost(0)
	s.powerOn(0)
	s.writable()
	s.write(1) // the replica is still away
	s.powerOn(1)
	s.paired(0)
	s.survives("the primary's power cut", func() { s.cutHost(0) })
	s.powerOn(0)
	s.paired(1)
}

// loneWriterLost loses the survivor of a failover before the former primary is back: first for a while, then for good.
func (s *twoServers) loneWriterLost() {
	s.survives("the primary's crash", func() { s.must(s.Servers[0].Kill()) })
	s.cutHost(1)
	s.must(s.RestartServer(s.Context(), 0))
	s.must(s.Fleet.AwaitDryRun(s.Context(), stage.Group, "--failover", "--policy", "available"))
	s.powerOn(1)
	s.paired(1)
	s.survives("the next primary's crash", func() { s.must(s.Servers[1].Kill()) })
	s.isolate(firstServerHost)
	s.cutHost(0)
	s.must(s.RestartServer(s.Context(), 1))
	s.says(giveUp, "status")
	s.must(s.Fleet.AwaitDryRun(s.Context(), stage.Group, "--failover", "--policy", "available"))
	err := s.Zeroctl(s.Context(), nil, "switch", "start", "--group", stage.Group, "--failover", "--reason", "lost")
	s.must(expect(err != nil, "a lossless failover has promoted the stale server"))
	s.must(s.Zeroctl(s.Context(), nil, strings.Fields(giveUp)...))
	s.says("the group was degraded since", "switch", "show", s.group().LastSwitch)
	s.write(1)
}

// survives causes a loss while a client writes. The survivor must then write alone.
func (s *twoServers) survives(what string, loss func()) {
	s.Helper()
	s.write(5)
	s.underLoad(what, func() {
		s.says("spare server;", "status") // the end of what the group has
		loss()
	})
	s.says("would stop writes, because it is in asynchronous fallback", "status")
}

// underLoad writes during an event and after it. The client must see no error.
func (s *twoServers) underLoad(what string, event func()) {
	s.Helper()
	var (
		client  sync.WaitGroup
		ended   atomic.Bool
		longest time.Duration
		err     error
	)
	client.Go(func() {
		for left, tick := 20, time.Tick(time.Millisecond); left > 0 && err == nil; <-tick {
			ctx, cancel := context.WithTimeout(s.Context(), patience)
			began := time.Now()
			_, err = s.db.ExecContext(ctx, "INSERT INTO "+powerTable+" VALUES (?, '')", s.rows)
			cancel()
			s.rows++
			longest = max(longest, time.Since(began))
			if ended.Load() {
				left--
			}
		}
	})
	stop := func() { ended.Store(true); client.Wait() }
	defer stop()
	event()
	stop()
	s.Logf("%s: the longest write took %v", what, longest)
	s.must(err)
}

// paired waits until a failover would be lossless again, and counts the rows on both servers.
func (s *twoServers) paired(primary int) {
	s.Helper()
	s.underLoad("the return", func() { s.says("has automatic failover, lossless", "status") })
	s.must(expect(s.group().Writable == primary, "the primary is not %s", s.Servers[primary].Name()))
	s.must(s.CaughtUp(s.Context(), primary))
	for i, server := range s.Servers {
		n := s.count(i)
		s.must(expect(n == s.rows, "%s has %d of %d acknowledged rows", server.Name(), n, s.rows))
	}
}

func (s *twoServers) group() api.Group {
	g, err := s.HostGroup(s.Context())
	s.must(err)
	return g
}

// stop stops a server as its unit does.
func (s *twoServers) stop(i int) {
	bin, err := s.Fleet.BinDir(s.Context())
	s.must(err)
	s.beside(s.Agents[i], filepath.Join(bin, "zeroagent"), "hand-over", "--data", filepath.Join(s.Agents[i].Dir(), "data"))
	s.must(s.Servers[i].Stop(s.Context()))
}

// cutHost cuts the power of one server and its agent.
func (s *twoServers) cutHost(i int) {
	s.must(errors.Join(s.Agents[i].Kill(), s.Servers[i].Kill()))
	if other := s.Agents[1-i]; other.Running() { // its mount namespace holds the volumes too
		s.beside(other, "umount", s.Servers[i].DataDir(), filepath.Join(s.Agents[i].Dir(), "data"))
	}
	for _, volume := range s.volumes[3*i+1 : 3*i+3] {
		s.must(volume.PowerCut(false))
		s.must(volume.Restore())
	}
	s.boot()
}

// beside runs a command with an agent's mounts and boot id.
func (s *twoServers) beside(agent *fleet.Agent, command ...string) {
	r, err := s.Fleet.Run(s.Context(), "nsenter", append([]string{"--mount", "--target", strconv.Itoa(agent.PID())}, command...)...)
	s.must(errors.Join(err, expect(r.Code == 0, "%v: %s", command, r.Stderr)))
}

// isolate cuts all links of these hosts, and heals the others. The keepers have the first three hosts.
func (s *twoServers) isolate(hosts ...int) {
	cut := map[fault.Pair]fault.Rule{}
	for _, host := range hosts {
		for other := range len(s.Keepers) + len(s.Proxies) + len(s.Servers) {
			if other != host {
				cut[fault.Pair{From: other, To: host}] = fault.Rule{Cut: true}
				cut[fault.Pair{From: host, To: other}] = fault.Rule{Cut: true}
			}
		}
	}
	s.must(s.Fleet.Net().Set(cut))
}
