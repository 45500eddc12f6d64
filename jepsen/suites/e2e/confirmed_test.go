package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/gtid"
)

// TestConfirmedCommits (R39): a client gets OK for a row that no recorded replica has. The primary's agent is stopped meanwhile, so
// only the proxy knows.
func TestConfirmedCommits(t *testing.T) { confirmedCommits(t, testkit.FlavorMariaDB) }

func TestMySQLConfirmedCommits(t *testing.T) {
	fleet.Variant(t, "TestConfirmedCommits")
	testkit.NeedMySQL(t)
	confirmedCommits(t, testkit.FlavorMySQL)
}

var leaseForUnseenWrites = fleet.Lease{Length: 4 * time.Second, Because: "the test prepares and writes on the last lease of a stopped agent"}

func confirmedCommits(t *testing.T, flavor string) {
	t.Parallel()
	ctx := limit(t, 5*time.Minute)
	set, err := stage.Set(ctx, newFleetOf(t, flavor), stage.Config{Proxies: 1, Servers: 2, Switch: stage.ByHand, Lease: leaseForUnseenWrites})
	succeeds(t, err)
	s := &scene{set}
	s.notes(t, ctx)
	s.play(t, ctx, []act{
		{"an outside replica", s.unseenStranger},
		{"a released commit and an older image", s.unseenRelease},
	})
}

// confirmsUnseen stops both agents and the replica's IO thread, calls prepare, writes a note, and kills the primary. It returns
// the note's GTID.
func (s *scene) confirmsUnseen(t *testing.T, ctx context.Context, note string, prepare func(position string)) string {
	t.Helper()
	primary := s.Servers[0]
	position := func() gtid.Set {
		text, err := primary.Value(ctx, primary.Pick("SELECT @@gtid_binlog_pos", "SELECT @@global.gtid_executed"))
		succeeds(t, err)
		set, err := gtid.Parse(text)
		succeeds(t, err)
		return set
	}
	s.recorded(t, ctx, 1)
	s.writes(t, ctx, "replicated", 1)
	succeeds(t, s.CaughtUp(ctx, 0), s.Agents[0].Stop(ctx))
	resume := pause(t, ctx, s.Agents[1].Proc)
	succeeds(t, s.Servers[1].Exec(ctx, primary.SQL("STOP SLAVE IO_THREAD")))
	before := position()
	prepare(before.String())
	s.writes(t, ctx, note, 1)
	written := position().Minus(before)
	succeeds(t, written.Err(), primary.Kill())
	resume()
	return written.String()
}

// namesConfirmed is the end of a text that names the missing transactions.
func (s *scene) namesConfirmed(missing string) string {
	return missing + s.Servers[0].Pick(")", "") + ", which clients saw confirmed"
}

func (s *scene) unseenStranger(t *testing.T, ctx context.Context) {
	stranger, err := s.Fleet.StartMaria(ctx, fleet.MariaConfig{Name: "reports"})
	succeeds(t, err)
	primary := s.Servers[0]
	if stranger.Flavor() == testkit.FlavorMySQL {
		succeeds(t, stranger.Force(ctx, "INSTALL PLUGIN rpl_semi_sync_replica SONAME 'semisync_replica.so'"))
	}
	succeeds(t, primary.Exec(ctx, "CREATE USER reports IDENTIFIED BY 'reports'", "GRANT REPLICATION SLAVE ON *.* TO reports"))
	missing := s.confirmsUnseen(t, ctx, "outside", func(position string) {
		succeeds(t, stranger.Exec(ctx, fmt.Sprintf("SET GLOBAL %s='%s'", primary.Pick("gtid_slave_pos", "gtid_purged"), position)),
			stranger.Follow(ctx, primary, fleet.Account{User: "reports", Password: "reports"}), stranger.Exec(ctx, primary.SQL("STOP SLAVE SQL_THREAD")))
	})
	succeeds(t, stranger.Kill())
	transferLeadership(t, ctx, s.Fleet)
	s.refuses(t, ctx, s.namesConfirmed(missing), failOver...)

	succeeds(t, primary.Start(ctx), s.Agents[0].Start(ctx))
	s.readOnly(t, ctx, 0, "0")
	s.says(t, ctx, 1, countOf("outside"), "1")
}

func (s *scene) unseenRelease(t *testing.T, ctx context.Context) {
	primary, image := s.Servers[0], filepath.Join(s.Servers[0].Dir(), "image")
	missing := s.confirmsUnseen(t, ctx, "released", func(string) {
		resume := pause(t, ctx, primary.Proc)
		succeeds(t, os.CopyFS(image, os.DirFS(primary.DataDir())))
		resume()
		succeeds(t, primary.Exec(ctx, primary.SQL("SET GLOBAL rpl_semi_sync_master_enabled=0")))
	})
	succeeds(t, s.Proxies[0].Restart(ctx))
	s.refuses(t, ctx, s.namesConfirmed(missing), failOver...)

	succeeds(t, os.RemoveAll(primary.DataDir()), os.Rename(image, primary.DataDir()), primary.Start(ctx), s.Agents[0].Start(ctx))
	named := missing
	if id, err := gtid.ParseID(missing); err == nil {
		named = fmt.Sprintf("%d to %[1]d of GTID domain %d", id.Seq, id.Domain)
	}
	s.complains(t, ctx, "was restarted without the transactions "+named+", which clients saw confirmed")
	s.readOnly(t, ctx, 0, "1")
	eventually(t, ctx, settled, "reads wait", func(context.Context) error {
		conn := s.client(t, ctx, s.Proxies[0])
		brief, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if _, err := conn.ExecContext(brief, countOf("released")); !errors.Is(err, context.DeadlineExceeded) {
			return errors.Join(err, errors.New("the read is answered"))
		}
		return nil
	})

	eventually(t, ctx, settled, "the failover that accepts the loss", func(context.Context) error {
		return s.Zeroctl(ctx, nil, slices.Concat(failOver, []string{"--policy", "available"})...)
	})
	record, err := s.record(ctx, s.group(t, ctx).LastSwitch)
	succeeds(t, err)
	has(t, "the recorded loss", record.MayBeLost, s.namesConfirmed(missing))
	s.follows(t, ctx, 0)
	s.recorded(t, ctx, 0)
	s.writes(t, ctx, "afterwards", 1)
}
