package e2e

import (
	"context"
	"errors"
	"regexp"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// TestLastMoments (R18g, R37, R38): the keepers or the primary die just after a switch, or after an operator has changed a setting.
func TestLastMoments(t *testing.T) {
	fleet.Variant(t, "TestAcknowledgedRows")
	lastMoments(t, testkit.FlavorMariaDB)
}

func TestMySQLLastMoments(t *testing.T) {
	fleet.Variant(t, "TestLastMoments")
	testkit.NeedMySQL(t)
	lastMoments(t, testkit.FlavorMySQL)
}

func lastMoments(t *testing.T, flavor string) {
	t.Parallel()
	ctx := limit(t, 5*time.Minute)
	set, err := stage.Set(ctx, newFleetOf(t, flavor), stage.Config{Proxies: 1, Switch: stage.ByHand})
	succeeds(t, err)
	s := &scene{set}
	s.notes(t, ctx)
	s.play(t, ctx, []act{
		{"the keepers die at the end of a switch", s.keepersDieAfterOpening},
		{"semi-sync is turned off by hand", s.semiSyncTurnedOff},
	})
	if !t.Failed() { // this one leaves a dead server and a filtered one behind
		t.Run("a young filter", func(t *testing.T) { s.youngFilter(t, ctx) })
	}
}

// keepersDieAfterOpening: the proxy has the switch's last step by an order, and the new primary only after its next heartbeat.
func (s *scene) keepersDieAfterOpening(t *testing.T, ctx context.Context) {
	s.recorded(t, ctx, 1, 2)
	id, repointing := s.started(t, ctx, 1), regexp.MustCompile(`to=repointing`)
	eventually(t, ctx, settled, "the proxies write again", func(attempt context.Context) error {
		if len(grep(t, s.Fleet, repointing)) > 0 {
			return nil
		}
		record, err := s.record(attempt, id)
		if err == nil && fleet.RefusedByPreflight(record) { // a new fleet may lack a report yet
			id = s.started(t, ctx, 1)
		}
		return errors.Join(err, errors.New(record.State+" "+record.Error))
	})
	s.killKeepers(t)
	s.failsafeHolds(t, ctx, 1)
	s.shows(t, ctx, s.Proxies[0].URL("/metrics"), "zero_proxy_group_lease_lent", func(v float64) bool { return v == 1 })
	startKeepers(t, ctx, s.Keepers)
	s.reaches(t, ctx, settled, id, over)
}

// semiSyncTurnedOff: the client gets OK for a row that no replica has, so only the primary's return makes the group whole.
func (s *scene) semiSyncTurnedOff(t *testing.T, ctx context.Context) {
	i, replicas := s.others(t, ctx)
	primary := s.Servers[i]
	s.recorded(t, ctx, replicas...)
	var resume []func()
	for _, r := range replicas {
		resume = append(resume, pause(t, ctx, s.Agents[r].Proc))
		succeeds(t, s.Servers[r].Exec(ctx, primary.SQL("STOP SLAVE IO_THREAD")))
	}
	conn, answer := s.client(t, ctx, s.Proxies[0]), make(chan error, 1)
	go func() {
		_, err := conn.ExecContext(ctx, insert("released"))
		answer <- err
	}()
	s.complains(t, ctx, "commits wait for an acknowledgement")
	succeeds(t, primary.Exec(ctx, primary.SQL("SET GLOBAL rpl_semi_sync_master_enabled=0")))
	t.Logf("the client's answer: %v", <-answer)
	s.complains(t, ctx, "semi-sync was off on the primary", "a lossless failover needs a semi-sync replica with")

	succeeds(t, primary.Kill())
	for _, f := range resume {
		f()
	}
	transferLeadership(t, ctx, s.Fleet)
	s.refuses(t, ctx, "semi-sync was off on the primary", failOver...)
	s.startServer(t, ctx, i)
	s.readOnly(t, ctx, i, "0")
	for _, r := range replicas {
		s.says(t, ctx, r, countOf("released"), "1")
	}
}

// youngFilter: the primary dies as soon as a new filter has dropped rows on the replica that a failover would choose.
func (s *scene) youngFilter(t *testing.T, ctx context.Context) {
	i, replicas := s.others(t, ctx)
	s.recorded(t, ctx, replicas...)
	filtered, table := s.Servers[replicas[0]], stage.Database+".notes"
	resume := pause(t, ctx, s.Agents[replicas[0]].Proc) // it would start the applier again
	succeeds(t, filtered.Exec(ctx, filtered.Pick(
		"STOP SLAVE; SET GLOBAL replicate_ignore_table='"+table+"'; START SLAVE",
		"STOP REPLICA SQL_THREAD; CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE=("+table+"); START REPLICA")))
	resume()
	s.writes(t, ctx, "filtered", 3)
	succeeds(t, s.CaughtUp(ctx, i), s.Servers[i].Kill())
	s.counts(t, ctx, filtered, "filtered", 0)
	s.failsOverByHand(t, ctx)
	s.counts(t, ctx, s.primary(t, ctx), "filtered", 3)
}
