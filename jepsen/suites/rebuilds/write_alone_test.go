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
				Servers: 2, Replay: true, Failsafe: true, Switch: []string{"write_alone: true", "auto_ack_after: 0s"},
			})}
			var err error
			s.db, err = s.Open(s.Proxies[0])
			s.must(err)
			defer s.db.Close()
			c.play(s)
		})
	}
}

// twoServers is a site whose group has write_alone. Nobody stops a server for a clone, so a server that needs one fails the test.
type twoServers struct {
	*site
	db *sql.DB
}

func (s *twoServers) crashes() {
	s.survives("the replica's crash", func() { s.must(s.Servers[1].Kill()) })
	s.must(s.Servers[0].Kill())
	s.must(s.RestartServer(s.Context(), 1))
	s.says("has written alone", "status")
	s.must(s.RestartServer(s.Context(), 0))
	s.paired(0)
	s.survives("the primary's crash", func() { s.must(s.Servers[0].Kill()) })
	s.must(s.RestartServer(s.Context(), 0))
	s.paired(1)
}

func (s *twoServers) stopsAndGaps() {
	const replicaHost, hosts = 5, 7
	cut := map[fault.Pair]fault.Rule{}
	for other := range hosts {
		if other != replicaHost {
			cut[fault.Pair{From: other, To: replicaHost}] = fault.Rule{Cut: true}
			cut[fault.Pair{From: replicaHost, To: other}] = fault.Rule{Cut: true}
		}
	}
	s.survives("the replica's gap", func() { s.must(s.Fleet.Net().Set(cut)) })
	s.must(s.Fleet.Net().Set(nil))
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

// loneWriterLost returns to a former primary, which is outside the semi-sync set.
func (s *twoServers) loneWriterLost() {
	s.survives("the primary's crash", func() { s.must(s.Servers[0].Kill()) })
	s.cutHost(1)
	s.must(s.RestartServer(s.Context(), 0))
	s.says(giveUp, "status")
	s.must(s.Fleet.AwaitDryRun(s.Context(), stage.Group, "--failover", "--policy", "available"))
	err := s.Zeroctl(s.Context(), nil, "switch", "start", "--group", stage.Group, "--failover", "--reason", "lost")
	s.must(expect(err != nil, "a lossless failover has promoted the stale server"))
	s.must(s.Zeroctl(s.Context(), nil, strings.Fields(giveUp)...))
	s.says("the group was degraded since", "switch", "show", s.group().LastSwitch)
	s.write(1)
}

// survives causes a loss while a client writes. The client must see no error, and the survivor must then write alone.
func (s *twoServers) survives(what string, loss func()) {
	s.Helper()
	var (
		client  sync.WaitGroup
		ended   atomic.Bool
		longest time.Duration
		err     error
	)
	s.write(5)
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
	s.says("spare server;", "status") // the end of what the group has
	loss()
	ended.Store(true)
	client.Wait()
	s.Logf("%s: the longest write took %v", what, longest)
	s.must(err)
	s.says("would stop writes, because it writes alone", "status")
}

// paired waits until a failover would be lossless again, and counts the rows on both servers.
func (s *twoServers) paired(primary int) {
	s.Helper()
	s.says("has automatic failover, lossless", "status")
	s.must(expect(s.group().Writable == primary, "the primary is not %s", s.Servers[primary].Name()))
	s.write(1)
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
	r, err := s.Fleet.Run(s.Context(), filepath.Join(bin, "zeroagent"), "hand-over", "--data", filepath.Join(s.Agents[i].Dir(), "data"))
	s.must(errors.Join(err, expect(r.Code == 0, "hand-over: %s", r.Stderr)))
	s.must(s.Servers[i].Stop(s.Context()))
}

// cutHost cuts the power of one server and its agent.
func (s *twoServers) cutHost(i int) {
	s.must(errors.Join(s.Agents[i].Kill(), s.Servers[i].Kill()))
	if other := s.Agents[1-i]; other.Running() { // its mount namespace holds the volumes too
		r, err := s.Fleet.Run(s.Context(), "nsenter", "--mount", "--target", strconv.Itoa(other.PID()),
			"umount", s.Servers[i].DataDir(), filepath.Join(s.Agents[i].Dir(), "data"))
		s.must(errors.Join(err, expect(r.Code == 0, "umount: %s", r.Stderr)))
	}
	for _, volume := range s.volumes[3*i+1 : 3*i+3] {
		s.must(volume.PowerCut(false))
		s.must(volume.Restore())
	}
	s.boot()
}
