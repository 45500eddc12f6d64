package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// Loss is a way to lose the primary.
type Loss string

// The kinds of loss.
const (
	ServerKilled  Loss = "mysqld killed"         // kill -9, its agent alive
	HostCut       Loss = "host cut off"          // silently, from all hosts
	HostCutLeader Loss = "host with leader lost" // the same, with the keepers' leader on that host
)

// Arm is one build that is measured.
type Arm struct {
	Name   string
	BinDir string
	Trust  api.TrustMode // as in fleet.Options
	Flavor string        // as in fleet.Options
}

// LossPlan says what MeasureLoss measures.
type LossPlan struct {
	Kind    Loss
	Count   int    // of each build
	Builds  []Arm  // ratios are the first build's figures to the others'
	Profile string // --raft-profile of the keepers
	Report  string // file for the reports, as JSON; may be empty
}

const (
	lossLimit    = 30 * time.Second // of one loss, to a write on another primary
	defaultLease = 2 * time.Second  // of zerokeeper
	// lossSpread is the longest random pause before a loss, so that losses meet every phase of heartbeats and probes.
	lossSpread = 500 * time.Millisecond
)

// MeasureLoss loses each build's primary under eight writers, and prints the time until another server acknowledges a write. The
// builds take turns, loss by loss. Each has its own fleet, and only one has clients at a time. G9's checks apply.
func MeasureLoss(ctx context.Context, out io.Writer, opts Options, plan LossPlan) error {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(len(plan.Builds))*(2*time.Minute+time.Duration(plan.Count)*(lossLimit+wholeAgain)))
	defer cancel()
	m := &lossMeasurement{LossPlan: plan, opts: opts}
	if err := m.startNext(ctx); err != nil {
		return err
	}
	for i, report := range m.reports {
		report.summarize(m.runs[i].Writes.Writes())
	}
	printLosses(out, m.reports)
	if plan.Report == "" {
		return nil
	}
	data, err := json.Marshal(map[string]any{"builds": m.reports})
	if err != nil {
		return err
	}
	return os.WriteFile(plan.Report, append(data, '\n'), 0o644)
}

// lossMeasurement has a run and a report for each build that was started.
type lossMeasurement struct {
	LossPlan
	opts    Options
	runs    []*Run
	reports []*LossReport
}

// startNext runs the next build's fleet, and judges it at the end. The fleet's scenario starts the remaining fleets, and the last
// scenario takes the turns of all.
func (m *lossMeasurement) startNext(ctx context.Context) error {
	if len(m.runs) == len(m.Builds) {
		return m.takeTurns(ctx)
	}
	opts, arm := m.opts, m.Builds[len(m.runs)]
	opts.BinDir, opts.Trust, opts.Subnet, opts.Nodes = arm.BinDir, arm.Trust, byte(len(m.runs)), 3
	opts.Flavor = arm.Flavor
	report := &LossReport{
		Build: arm.Name, Kind: m.Kind, Count: m.Count,
		Keepers: opts.Nodes, Proxies: 2, Databases: 3, LeaseMS: defaultLease.Milliseconds(), RaftProfile: m.Profile,
	}
	r := newRun(&Scenario{
		Name: "measure-loss-" + report.Build, Title: string(m.Kind), Invariants: "I3 I4 I5 I6 I8 I12 I14", Nodes: report.Keepers, Fabric: bridged,
		Args: []string{"--raft-profile", m.Profile}, Quiet: fencing, Most: 1,
		Data: &dataPlan{Proxies: report.Proxies, Databases: report.Databases, Switch: []string{"auto_failover: true", "policy: lossless"}},
		Play: func(ctx context.Context, r *Run) error {
			r.clientPause.Lock()
			defer r.clientPause.Unlock()
			return m.startNext(ctx)
		},
	}, opts)
	m.runs, m.reports = append(m.runs, r), append(m.reports, report)
	kept, err := r.execute(ctx)
	if err == nil && r.status != OK {
		err = fmt.Errorf("measure %s: %s, kept in %s: %v", report.Build, r.status, kept, r.problems)
	}
	return err
}

// takeTurns needs the clients of all runs paused, and leaves them so.
func (m *lossMeasurement) takeTurns(ctx context.Context) error {
	for n := range m.Count {
		for i, r := range m.runs {
			r.clientPause.Unlock()
			loss, err := r.turn(ctx, m.Kind)
			r.clientPause.Lock()
			if err != nil {
				return fmt.Errorf("loss %d of %s: %w", n+1, m.reports[i].Build, err)
			}
			m.reports[i].Losses = append(m.reports[i].Losses, loss)
		}
	}
	return nil
}

// turn loses the primary of a healthy fleet, and waits until the fleet is healthy again.
func (r *Run) turn(ctx context.Context, kind Loss) (LossSteps, error) {
	if err := r.serving(ctx); err != nil {
		return LossSteps{}, err
	}
	wait(ctx, time.Duration(r.newRand().Int64N(int64(lossSpread))))
	loss, err := r.loseOnce(ctx, kind)
	if err != nil {
		return loss, err
	}
	err = r.serving(ctx)
	loss.until = r.Timeline.Since()
	return loss, err
}

// serving waits until the fleet is healthy, and each proxy has acknowledged a new write.
func (r *Run) serving(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, r.Data.recovery(wholeAgain))
	defer cancel()
	if err := r.order(ctx); err != nil {
		return err
	}
	return r.writesThrough(ctx, r.Timeline.Since())
}

// loseOnce loses the primary, waits until another server acknowledges a write, and brings the lost server back.
func (r *Run) loseOnce(ctx context.Context, kind Loss) (LossSteps, error) {
	now, err := r.sides(ctx)
	if err != nil {
		return LossSteps{}, err
	}
	old := r.hostAt(now.primary)
	writer, err := old.Value(ctx, old.Pick("SELECT @@server_id", "SELECT @@server_uuid"))
	if err != nil {
		return LossSteps{}, err
	}
	lost := r.Timeline.Since()
	r.writers.awaitOther(writer, lost)
	r.Timeline.Note("%s: %s is the primary, %s leads", kind, old.Name(), r.placeName(now.leader))
	switch all := append(now.all(), fault.Driver); kind {
	case ServerKilled:
		err = old.KillServer()
	case HostCut:
		err = r.Quorum.net.Set(part(rules{}, []int{now.primary}, without(all, now.primary)))
	case HostCutLeader:
		with := []int{now.primary, now.leader}
		err = r.Quorum.net.Set(part(rules{}, with, without(all, with...)))
	default:
		err = fmt.Errorf("there is no loss %q", kind)
	}
	if err != nil {
		return LossSteps{}, err
	}
	gone := r.Timeline.Since() // KillServer waits for the end of the process
	waiting, stop := context.WithTimeout(ctx, lossLimit)
	defer stop()
	var first time.Duration
	err = testkit.Poll(waiting, 5*time.Millisecond, func(context.Context) (err error) {
		first, err = r.writers.otherAcked()
		return err
	})
	if err != nil {
		return LossSteps{}, err
	}
	r.Timeline.Note("another acknowledged a write %v after it", (first - lost).Round(time.Millisecond))
	steps, err := r.stepsOf(waiting, lost, first)
	steps.lost = lost
	if kind == ServerKilled {
		steps.Steps = append([]StepAt{{"process gone", (gone - lost).Milliseconds()}}, steps.Steps...)
	}
	return steps, errors.Join(err, r.Quorum.net.Set(nil), old.Raise())
}
