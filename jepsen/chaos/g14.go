package chaos

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// An intervention is what an operator types on a lagging replica (R27). START SLAVE deletes the relay log.
var (
	restarted = intervention{"replication restarted", []string{"STOP SLAVE", "START SLAVE"}}
	delayed   = intervention{"replication delayed", []string{"STOP SLAVE", "CHANGE MASTER TO MASTER_DELAY=3600", "START SLAVE"}}
	flushed   = intervention{"tables flushed on a replica", []string{"FLUSH TABLES"}}
	forgotten = intervention{"replica reset", []string{"STOP SLAVE", "RESET SLAVE"}}
)

type intervention struct {
	name       string
	statements []string
}

// slowUpdate changes a table without a key, so a replica scans the table for each row.
const slowUpdate = "UPDATE " + dataDatabase + ".visits SET n = n + 1"

// Bounds of a round.
const (
	slowFor      = 5 * time.Second // target time for a replica to apply slowUpdate
	fewestRows   = 2000            // rows that slowUpdate changes
	mostRows     = 12000
	failoverTime = 40 * time.Second // includes the wait for a busy applier
	ackedAfter   = 20               // writes between the update and the primary's death
)

func init() {
	plan := func(databases int, broken map[string]string) *dataPlan {
		p := pointed(broken)
		p.Databases = databases
		p.Switch = []string{"auto_failover: false"} // a person intervenes first, and then asks for the failover
		return p
	}
	register(&Scenario{
		Name: "G14", Title: "the primary dies while its replica applies, is delayed, or is restarted by a person", Invariants: "I3 I4 I5 I6 I8 I12 I14",
		Nodes: 3, Fabric: bridged, Data: plan(2, nil), Limit: 4 * time.Minute, Most: 0.2, Quiet: interventionLines,
		Play: func(ctx context.Context, r *Run) error {
			return r.playInterventions(ctx, round{early: delayed}, round{late: restarted})
		},
	})
	register(&Scenario{
		Name: "G14-long", Title: "the same with three databases, and every intervention before the death and while a failover waits", Invariants: "I3 I4 I5 I6 I8 I12 I14",
		Nodes: 3, Fabric: bridged, Data: plan(3, nil), Limit: 20 * time.Minute, Most: 0.3, Longer: true, Quiet: interventionLines,
		Play: func(ctx context.Context, r *Run) error {
			var all []round
			for _, h := range []intervention{restarted, delayed, forgotten} {
				all = append(all, round{early: h}, round{late: h})
			}
			r.newRand().Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
			// Flushes go first: each forces a rebuild, which replays all earlier slow updates.
			return r.playInterventions(ctx, append([]round{{early: flushed}, {late: flushed}}, all...)...)
		},
	})
	register(&Scenario{
		Name: "G18-nomarks", Title: "what was once received is forgotten (R27), and a replica that is restarted while a failover waits", Invariants: "I5", Control: "nomarks", Finds: "I5",
		Nodes: 3, Fabric: bridged, Data: plan(2, map[string]string{"k": "nomarks"}), Limit: 3 * time.Minute, Most: 1,
		Play: func(ctx context.Context, r *Run) error { return r.playInterventions(ctx, round{late: restarted}) },
	})
}

// interventionLines are the log lines expected about dead primaries and refused failovers.
var interventionLines = slices.Concat(errantAlarms, deadLines, []string{
	`zeroagent\.agent: this server needs a person: .*sql thread: replication error: 1964 an earlier transaction has failed`,
	`zeroagent\.agent: this server needs a person: .*somebody has stopped its SQL thread`,
	`zeroagent\.agent: this server needs a person: .*it may be errant, and the primary does not say what it has`,
})

// round is one death of the primary. The early intervention comes before the death, and the late intervention while the failover waits.
type round struct{ early, late intervention }

func (r *Run) playInterventions(ctx context.Context, rounds ...round) error {
	if err := r.slowTable(ctx); err != nil {
		return fmt.Errorf("make a table that replicas are slow with: %w", err)
	}
	for _, one := range rounds {
		if r.Data.disorder { // another fault would have no separable effect
			break
		}
		if err := r.playRound(ctx, one); err != nil {
			return fmt.Errorf("%s%s: %w", one.early.name, one.late.name, err)
		}
	}
	if r.Data.disorder || r.Scenario.Control != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, wholeAgain+rebuildTime) // replicas are still applying the last slow update
	defer cancel()
	primary, err := r.Data.primary(ctx)
	if err != nil {
		return err
	}
	return each(len(r.Data.Hosts), func(i int) error {
		if h := r.Data.Hosts[i]; h != primary {
			return h.WaitCaughtUp(ctx, primary.Maria)
		}
		return nil
	})
}

// slowTable sizes a table so that a replica applies slowUpdate in about slowFor.
func (r *Run) slowTable(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, failoverTime)
	defer cancel()
	primary, replica := r.Data.Hosts[0], r.Data.Hosts[1]
	fill := func(rows int) error {
		return primary.Exec(ctx, "CREATE OR REPLACE TABLE "+dataDatabase+".visits (n INT, page CHAR(32))",
			fmt.Sprintf("INSERT INTO %s.visits SELECT seq, MD5(seq) FROM %[1]s.seq_1_to_%d", dataDatabase, rows))
	}
	if err := errors.Join(fill(fewestRows), replica.WaitCaughtUp(ctx, primary.Maria), primary.Exec(ctx, slowUpdate)); err != nil {
		return err
	}
	began := time.Now()
	if err := replica.WaitCaughtUp(ctx, primary.Maria); err != nil {
		return err
	}
	rows := int(fewestRows * math.Sqrt(slowFor.Seconds()/time.Since(began).Seconds()))
	rows = min(max(rows, fewestRows), mostRows)
	r.Stat("rows_without_a_key", rows)
	return errors.Join(fill(rows), replica.WaitCaughtUp(ctx, primary.Maria))
}

// playRound kills the primary while its replicas apply. The failover must succeed or report what is missing. Then the old primary returns.
func (r *Run) playRound(ctx context.Context, one round) error {
	primary, err := r.Data.primary(ctx)
	if err != nil {
		return err
	}
	replicas := slices.DeleteFunc(slices.Clone(r.Data.Hosts), func(h *DBHost) bool { return h == primary })
	if err := r.intervene(ctx, one.early, replicas, false); err != nil {
		return err
	}
	updating, cancel := context.WithTimeout(ctx, failoverTime)
	defer cancel()
	if err := primary.Exec(updating, slowUpdate); err != nil {
		return err
	}
	if err := r.moreAcked(ctx); err != nil {
		return err
	}
	r.Timeline.Note("kill -9 of %s, the primary", primary.Name())
	if err := primary.KillServer(); err != nil {
		return err
	}
	var outcomes []string
	for try := range 2 {
		s, err := r.failOver(ctx, func(ctx context.Context) error {
			if try > 0 {
				return nil
			}
			return r.intervene(ctx, one.late, replicas, true)
		})
		if err != nil {
			return err
		}
		outcomes = append(outcomes, fmt.Sprintf("failover %s is %s: %s", s.ID, s.State, s.Error))
		r.Timeline.Note("%s", outcomes[try])
		if s.State == fsm.StateDone {
			primary.errant = r.Scenario.Control != "" // the old primary has the lost writes
			break
		}
		if try > 0 && !strings.Contains(s.Error, "had received up to") && s.Code != api.NoCandidate {
			r.Violation("I8: a failover was refused and does not say what is missing: %s", s.Error)
		}
	}
	if err := primary.Raise(); err != nil {
		return err
	}
	if r.Scenario.Control != "" {
		return nil
	}
	mending, cancel := context.WithTimeout(ctx, wholeAgain+rebuildTime)
	defer cancel()
	if err := testkit.Poll(mending, 50*time.Millisecond, func(ctx context.Context) error { // nothing is rebuilt from a dead primary
		now, err := r.Data.primary(ctx)
		if err != nil {
			return err
		}
		if err := now.Ping(ctx); err != nil {
			return err
		}
		others := slices.DeleteFunc(slices.Clone(replicas), func(h *DBHost) bool { return h == now })
		if err := endDelays(ctx, others); err != nil || one.late.name != forgotten.name && one.early.name != forgotten.name {
			return err
		}
		return startAppliers(ctx, others)
	}); err != nil {
		return err
	}
	built, err := r.mend(mending)
	r.Data.rebuilt += built
	r.Stat("servers_built_anew", r.Data.rebuilt)
	if err != nil && ctx.Err() == nil {
		r.Data.disorder = true
		r.Violation("I8: not everything was in order %v after %s was back %q: %v", wholeAgain+rebuildTime, primary.Name(), outcomes, err)
	}
	return ctx.Err()
}

// endDelays is the operator's part after a round, because a replica keeps its delay through a failover.
func endDelays(ctx context.Context, replicas []*DBHost) error {
	return each(len(replicas), func(i int) error {
		rows, err := replicas[i].Rows(ctx, "SHOW SLAVE STATUS")
		if err != nil || len(rows) == 0 || rows[0]["SQL_Delay"] == "0" {
			return err
		}
		return replicas[i].Exec(ctx, "STOP SLAVE", "CHANGE MASTER TO MASTER_DELAY=0", "START SLAVE")
	})
}

// startAppliers is the operator's part after STOP SLAVE, because without a new primary the agent starts only the receiver.
// It fails until the agent has done so.
func startAppliers(ctx context.Context, replicas []*DBHost) error {
	return each(len(replicas), func(i int) error {
		rows, err := replicas[i].Rows(ctx, "SHOW SLAVE STATUS")
		switch {
		case err != nil || len(rows) == 0 || rows[0]["Slave_SQL_Running"] == "Yes":
			return err
		case rows[0]["Slave_IO_Running"] != "No":
			return replicas[i].Exec(ctx, "START SLAVE SQL_THREAD")
		case rows[0]["Last_IO_Errno"] != "0" || rows[0]["Last_SQL_Errno"] != "0": // mend deals with it
			return nil
		}
		return fmt.Errorf("%s does not receive yet", replicas[i].Name())
	})
}

// intervene runs an intervention on each replica. An early intervention always bites. A late intervention bites only if the replica has unapplied transactions.
func (r *Run) intervene(ctx context.Context, h intervention, replicas []*DBHost, late bool) error {
	for _, replica := range replicas {
		if h.name == "" {
			return nil
		}
		state, err := replica.Row(ctx, "SHOW SLAVE STATUS")
		if late && errors.Is(err, sql.ErrNoRows) {
			r.Timeline.Note("%s was promoted before the intervention", replica.Name())
			continue
		}
		if err != nil {
			return err
		}
		r.Timeline.Inject(h.name, "%s", replica.Name())
		applied, err := replica.Value(ctx, "SELECT @@global.gtid_slave_pos")
		if err != nil {
			return err
		}
		if err := h.intervene(ctx, replica); err != nil {
			return fmt.Errorf("%s on %s: %w", h.name, replica.Name(), err)
		}
		if !late || state["Gtid_IO_Pos"] != applied {
			r.Timeline.Bite(h.name, fmt.Sprintf("%s had received %s and applied %s", replica.Name(), state["Gtid_IO_Pos"], applied))
		}
	}
	return nil
}

// intervene retries, because the agent may restart replication between the statements.
func (h intervention) intervene(ctx context.Context, replica *DBHost) error {
	ctx, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	return testkit.Poll(ctx, 20*time.Millisecond, func(ctx context.Context) error { return replica.Exec(ctx, h.statements...) })
}

// moreAcked waits for ackedAfter more acknowledged writes.
func (r *Run) moreAcked(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, writeAgain)
	defer cancel()
	want := r.writers.Acked() + ackedAfter
	return testkit.Poll(ctx, 5*time.Millisecond, func(context.Context) error {
		if now := r.writers.Acked(); now < want {
			return fmt.Errorf("%d writes were acknowledged, want %d", now, want)
		}
		return nil
	})
}

// failOver requests a failover and returns its final record. It calls waits while the switch is catching up.
func (r *Run) failOver(ctx context.Context, waits func(context.Context) error) (api.Switch, error) {
	ctx, cancel := context.WithTimeout(ctx, failoverTime)
	defer cancel()
	var started api.SwitchStarted
	var refused error
	err := testkit.Poll(ctx, 50*time.Millisecond, func(ctx context.Context) error { // it may come too soon after the last one
		err := r.Data.call(ctx, api.SwitchStart, api.SwitchStartRequest{HostGroup: dataGroup, ToIndex: api.AnyIndex, Kind: api.KindFailover, Reason: "it died"}, &started)
		if errors.Is(err, &api.Error{Code: api.NoCandidate}) { // every replica needs a rebuild
			refused, err = err, nil
		}
		return err
	})
	if err != nil || refused != nil {
		return api.Switch{State: "refused", Code: api.NoCandidate, Error: fmt.Sprint(refused)}, err
	}
	var s api.Switch
	err = testkit.Poll(ctx, 5*time.Millisecond, func(ctx context.Context) (err error) {
		if s, err = r.Data.Switch(ctx, started.ID); err == nil && s.Open && s.State != fsm.StateCatchingUp {
			err = fmt.Errorf("switch %s is in %s", s.ID, s.State)
		}
		return err
	})
	if err == nil && s.Open {
		err = waits(ctx)
	}
	if err != nil {
		return s, err
	}
	return r.Data.Ended(ctx, started.ID)
}
