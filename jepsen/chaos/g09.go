package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

func init() {
	lossless := &dataPlan{Proxies: 3, Databases: 3}
	register(&Scenario{
		Name: "G9", Title: "partitions across keepers, proxies, agents and databases", Invariants: "I3 I4 I5 I6 I8 I12 I14",
		Nodes: 3, AlsoNodes: []int{5}, Fabric: bridged, Data: lossless, Limit: 4 * time.Minute,
		Play: func(ctx context.Context, r *Run) error {
			return r.playSplits(ctx, dataFaults(mendedAfter), pace{on: 3 * time.Second, off: 600 * time.Millisecond})
		},
		Judge: judgeMoved, Quiet: errantAlarms,
	})
	register(&Scenario{
		Name: "G9-restart", Title: "the same with hosts that start their database again at once", Invariants: "I3 I4 I5 I6 I8 I12 I14",
		Nodes: 3, Fabric: bridged, Limit: 4 * time.Minute, Longer: true,
		Data: &dataPlan{Proxies: 3, Databases: 3, RestartAtOnce: true},
		Play: func(ctx context.Context, r *Run) error {
			return r.playSplits(ctx, dataFaults(mendedAfter), pace{on: 3 * time.Second, off: 600 * time.Millisecond})
		},
		Judge: judgeMoved, Quiet: errantAlarms,
	})
	register(&Scenario{
		Name: "G9-edition0", Title: "the same on a fleet that was made by hand", Invariants: "I3 I4 I5 I6 I8 I12 I14",
		Nodes: 3, Fabric: bridged, Limit: 4 * time.Minute, Longer: true,
		Data: &dataPlan{Proxies: 3, Databases: 3, Switch: []string{"auto_failover: true"}, Legacy: "edition 0 keeps its switchover and its failover"},
		Play: func(ctx context.Context, r *Run) error {
			return r.playSplits(ctx, dataFaults(mendedAfter), pace{on: 3 * time.Second, off: 600 * time.Millisecond})
		},
		Judge: judgeMoved, Quiet: errantAlarms,
	})
	register(&Scenario{
		Name: "G9-strict", Title: "the same, and no server may need a person", Invariants: "I3 I4 I5 I6 I8 I12 I14",
		Nodes: 3, AlsoNodes: []int{5}, Fabric: bridged, Data: lossless, Limit: 4 * time.Minute, Longer: true,
		Play: func(ctx context.Context, r *Run) error {
			return r.playSplits(ctx, dataFaults(inOrderAfter), pace{on: 3 * time.Second, off: 600 * time.Millisecond})
		},
		Judge: judgeMoved, Quiet: fencing,
	})
	register(&Scenario{
		Name: "G9-doubles", Title: "two partitions at once, or one and something dead or stopped", Invariants: "I3 I4 I5 I6 I8 I12 I14",
		Nodes: 3, AlsoNodes: []int{5}, Fabric: bridged, Data: lossless, Limit: 10 * time.Minute, Longer: true, Most: 0.2,
		Play: func(ctx context.Context, r *Run) error {
			return r.playSplits(ctx, doubleFaults(), pace{on: 4 * time.Second, off: time.Second})
		},
		Quiet: slices.Concat(errantAlarms, stoppedServer),
	})
	register(&Scenario{
		Name: "G9-available", Title: "the same where a failover may lose writes", Invariants: "I3 I4 I6 I8 I12 I14",
		Nodes: 3, AlsoNodes: []int{5}, Fabric: bridged, Limit: 4 * time.Minute, Longer: true,
		Data: &dataPlan{Proxies: 3, Databases: 3, Switch: []string{"policy: available"}, MayLose: true},
		Play: func(ctx context.Context, r *Run) error {
			return r.playSplits(ctx, dataFaults(mendedAfter), pace{on: 3 * time.Second, off: 600 * time.Millisecond})
		},
		Judge: judgeMoved, Quiet: errantAlarms,
	})
	register(&Scenario{
		Name: "G9-calm", Title: "planned switches that nothing disturbs", Invariants: "I3 I4 I5 I6 I8 I12 I14",
		Nodes: 3, Fabric: bridged, Data: lossless, Longer: true, Limit: 4 * time.Minute,
		Play: playCalm,
	})
}

// playCalm moves the primary and disturbs nothing.
func playCalm(ctx context.Context, r *Run) error {
	return r.playSplits(ctx, []nemesis{{name: "nothing", run: func(ctx context.Context, r *Run, _ *rand.Rand, on time.Duration) error {
		wait(ctx, on)
		return nil
	}}}, pace{on: 10 * time.Second, off: time.Second})
}

// playSplits disturbs the data plane while the mover requests switches.
func (r *Run) playSplits(ctx context.Context, all []nemesis, p pace) error {
	wait(ctx, time.Second)
	if err := r.Data.moveOnce(ctx); err != nil {
		return err
	}
	m := r.Data.startMover(ctx, 1500*time.Millisecond)
	defer m.stop(r)
	return r.disturb(ctx, all, p)
}

// failsafeRefused is expected of a primary without keepers while a switch is under way, while its server is dead, while a replica's
// agent does not promise, or before a new group's first replica is recorded (R18).
const failsafeRefused = `\[ERROR\] zeroagent\.agent: no keeper answers, and failsafe does not hold: .*` +
	`(does not promise|have promised within|a switch is open|has not stored it yet|the database server is dead|its replicas are not known)`

// fencing are the log lines expected in partitions. An agent kills a server that does not become read-only in time. Agents also raise
// alarms while primary and replicas cannot reach each other.
var fencing = []string{
	failsafeRefused,
	`\[ERROR\] zerokeeper\.keeper: the old primary is not writable after a rollback: see to its agent`,
	`\[ERROR\] zeroagent\.agent: this server needs a person: .*following of \S+ io thread: source not reachable`,
	`\[ERROR\] zeroagent\.agent: this server needs a person: .*alarm="this server does not receive from \S+ io thread: source not reachable`,
	`\[ERROR\] zeroagent\.agent: this server needs a person: .*alarm="commits wait for an acknowledgement: `,
	`\[ERROR\] zeroagent\.agent: killing the database server: .*"it could not be made read-only before its lease ends[,"]`,
	// R43: the links return after a failover has begun, while read_only=1 is still pending.
	`\[ERROR\] zeroagent\.agent: killing the database server: .*"it has to be fenced for a failover and was not in time"`,
	`\[ERROR\] zeroagent\.guard: the agent did not renew its lease, and the server did not become read-only in time: killed it`,
	`\[ERROR\] zeroagent\.agent: the database server is dead: its process is gone`,
}

// judgeMoved voids a run unless both a planned switch and a failover completed.
func judgeMoved(_ context.Context, r *Run) {
	for _, kind := range []string{"planned", "failover"} {
		if done, _ := r.stats[fmt.Sprintf("switches %s %s", kind, fsm.StateDone)].(int); done == 0 {
			r.worse(Void, "no %s switch was done", kind)
		}
	}
}
