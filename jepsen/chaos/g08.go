package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// Limits for a strike.
const (
	strikeTime = 5 * time.Second  // from the strike to the switch's end; see strike.limit
	comeTime   = 8 * time.Second  // from the request to the point
	usableTime = 15 * time.Second // from the victim's return to a healthy fleet
	// compareTime is added to that for the comparison of a replaced primary's rows, which reads all that the run has written.
	compareTime = time.Minute
	tries       = 3               // attempts to reach a case's point
	warmWrites  = 4 * dataWriters // acknowledged before each switch
	// crowded is the load average per core above which a timeout only voids the run.
	crowded = 6
)

// deadLines are the log lines expected about killed or paused databases and agents.
var deadLines = []string{
	failsafeRefused,
	`zeroagent\.agent: the database server is dead`,
	`zeroagent\.agent: this server needs a person: .*source not reachable`,
	`zeroagent\.agent: this server needs a person: .*alarm="commits wait for an acknowledgement: `,
	`zerokeeper\.keeper: the old primary is not writable after a rollback`,
}

// pointed is a data plane with fault points. broken maps a process prefix (k, p, agent) to its ZERO_CONTROL.
func pointed(broken map[string]string) *dataPlan {
	p := &dataPlan{Proxies: 2, Databases: 3, Bin: dirPoints}
	if broken != nil {
		p.Bin = dirBroken
	}
	p.Env = func(r *Run, name string) []string {
		env := slices.Clone(pointsEnv)
		if what := broken[strings.TrimRight(name, "0123456789")]; what != "" && !r.Sound {
			env = append(env, "ZERO_CONTROL="+what)
		}
		return env
	}
	return p
}

func init() {
	register(&Scenario{
		Name: "G8", Title: "a planned switch, and the leader killed before and after every step; others by the seed", Invariants: "I3 I4 I5 I8 I12 I14",
		Nodes: 3, Fabric: bridged, Limit: 8 * time.Minute, Most: 0.2, Timed: true, Quiet: deadLines, Data: pointed(nil),
		Play: func(ctx context.Context, r *Run) error {
			if err := r.playStrikes(ctx, smoke(rand.New(rand.NewPCG(r.Seed, 0x68)))); err != nil || r.Data.disorder || r.left != nil || r.Duration > 0 {
				return err
			}
			return r.judgePoints()
		},
	})
	const family, title = "G8-full", "everybody killed and stopped before and after every step, planned and failing over"
	for lane := range lanesPerKind {
		register(&Scenario{
			Name: fmt.Sprintf("%s-%d", family, lane+1), Family: family, Title: title, Invariants: "I3 I4 I5 I8 I12 I14",
			Nodes: 3, Fabric: bridged, Limit: 2 * time.Hour, Most: 0.3, Longer: true, TimedOnMySQL: true, Quiet: deadLines, Data: pointed(nil),
			Play: func(ctx context.Context, r *Run) error {
				return r.playStrikes(ctx, r.chosen(Part{lane + 1, lanesPerKind}))
			},
		})
	}
}

// striking plays strikes, one after the other, on one stage.
type striking struct {
	*Run
	draw  *rand.Rand
	ended []time.Duration // from strike to end of switch, when the leader is the victim
	other []time.Duration // the same for other victims

	record *Case // of the case that is played
}

// judgePoints voids the run if a point was never reached, because that point's name may be wrong.
func (r *Run) judgePoints() error {
	var procs []*fleet.Proc
	for _, n := range r.Quorum.members() {
		procs = append(procs, n.Proc)
	}
	counts, err := passed(append(procs, r.Data.processes()...))
	if err != nil {
		return err
	}
	for _, s := range matrix() {
		unsure := s.role == ofParked && s.path == rolledBack // the smoke run kills the leader that gives the order
		if counts[s.point] == 0 && s.path != failedOver && !unsure {
			r.worse(Void, "nobody ever came to %s", s.point)
			counts[s.point] = 1 // report once
		}
	}
	r.Stat("points", len(counts))
	return nil
}

// spread formats the median and the maximum in milliseconds.
func spread(all []time.Duration) string {
	if len(all) == 0 {
		return "none"
	}
	slices.Sort(all)
	return fmt.Sprintf("p50 %d, most %d of %d", all[len(all)/2].Milliseconds(), all[len(all)-1].Milliseconds(), len(all))
}

// hit is what a strike does, and how it is undone.
type hit struct {
	arms []armed
	// external hits the victim while the leader waits at its point.
	external func() error
	excuse   int // the host whose agent cannot act meanwhile; -1: none
}

// play plays one case and reports whether the point was reached.
func (g *striking) play(ctx context.Context, s strike) (came bool, err error) {
	leader, err := g.leader(ctx)
	if err != nil {
		return false, err
	}
	group, err := g.group(ctx)
	if err != nil {
		return false, err
	}
	from := group.Writable
	to := (from + 1 + g.draw.IntN(len(g.Data.Hosts)-1)) % len(g.Data.Hosts)
	if err := g.underLoad(ctx); err != nil {
		return false, err
	}
	h, err := g.aim(s, leader, from, to)
	if err != nil {
		return false, err
	}
	defer func() {
		for _, a := range h.arms {
			err = errors.Join(err, a.disarm())
		}
	}()
	coming, cancel := context.WithTimeout(ctx, comeTime)
	defer cancel()
	if err := g.request(coming, s.path, leader, group, to); err != nil {
		return false, err
	}
	point := h.arms[0]
	for !point.reached() && coming.Err() == nil {
		if now, err := g.group(coming); err == nil && now.Stamp.Generation > group.Stamp.Generation && now.OpenSwitch == "" && !point.reached() {
			late := 100 * time.Millisecond // the last points fire just after the switch ends
			if s.role == ofParked && s.path == rolledBack {
				late = 3 * time.Second // a rollback does not wait for the parked replica's return
			}
			for end := time.Now().Add(late); !point.reached() && coming.Err() == nil && time.Now().Before(end); {
				wait(coming, 2*time.Millisecond)
			}
			break
		}
		wait(coming, 2*time.Millisecond)
	}
	came = point.reached()
	struck := g.Timeline.Since()
	if came {
		g.Timeline.Inject(s.name(), "%s", s)
		if h.external != nil {
			err = h.external()
			struck = g.Timeline.Since()
			if err = errors.Join(err, point.disarm()); err != nil {
				return came, err
			}
		}
		if h.excuse >= 0 {
			g.sampler.excuseFor(h.excuse, strikeTime)
		}
		if point.act == actKill { // a process that is still dying would not be revived
			dying, cancel := context.WithTimeout(ctx, strikeTime)
			defer cancel()
			if _, err := point.proc.Wait(dying); err != nil {
				return came, err
			}
		}
		if point.act == actStop { // a process that is about to stop would miss its SIGCONT
			if err := testkit.WaitStopped(ctx, point.proc.PID()); err != nil {
				return came, err
			}
		}
	}
	if err := g.ends(ctx, s, group, struck, came, h); err != nil {
		return came, err
	}
	return came, g.usable(ctx, s)
}

// underLoad waits until the writers are at their full rate, so that the strike meets writes in flight.
func (g *striking) underLoad(ctx context.Context) error {
	g.writers.eased.Store(false)
	ctx, cancel := context.WithTimeout(ctx, writeAgain)
	defer cancel()
	acked := g.writers.Acked()
	return testkit.Poll(ctx, 5*time.Millisecond, func(context.Context) error {
		if n := g.writers.Acked() - acked; n < warmWrites {
			return fmt.Errorf("only %d writes were acknowledged before the switch", n)
		}
		return nil
	})
}

// aim arms the points of a strike.
func (g *striking) aim(s strike, leader *Node, from, to int) (*hit, error) {
	h := &hit{excuse: -1}
	target := leader.Proc
	switch s.victim {
	case hitFollower:
		others := slices.DeleteFunc(slices.Clone(g.Quorum.members()), func(n *Node) bool { return n == leader })
		target = others[g.draw.IntN(len(others))].Proc
	case hitAgent:
		h.excuse = g.side(s.role, from, to)
		target = g.Data.Hosts[h.excuse].Agent.Proc
	case hitProxy:
		target = g.Data.Proxies[g.draw.IntN(len(g.Data.Proxies))].Proc
	case hitPrimary:
		target, h.excuse = g.Data.Hosts[from].Proc, from
	case hitServer:
		h.excuse = g.side(s.role, from, to)
		target = g.Data.Hosts[h.excuse].Proc
	case hitLeader: // is the target already
	}
	at, what := target, s.act
	if !s.own() {
		at, what = leader.Proc, actWait
		h.external = func() error {
			switch {
			case s.act == actStop:
				return target.Pause(context.Background())
			case s.victim == hitPrimary || s.victim == hitServer:
				return g.Data.Hosts[h.excuse].KillServer()
			}
			return target.Kill()
		}
	}
	a, err := arm(at, s.point, what)
	h.arms = append(h.arms, a)
	return h, err
}

// side returns the host with that role. Without a role it draws the candidate or the primary.
func (g *striking) side(r role, from, to int) int {
	switch r {
	case ofCandidate:
		return to
	case ofPrimary:
		return from
	case ofParked:
		return 0 + 1 + 2 - from - to // the third of three
	}
	return []int{from, to}[g.draw.IntN(2)]
}

// request begins a switch on its path.
func (g *striking) request(ctx context.Context, way path, leader *Node, group api.Group, to int) (err error) {
	start := api.SwitchStartRequest{HostGroup: dataGroup, ToIndex: to, Reason: "G8"}
	var stop armed
	switch way {
	case failedOver:
		start.Kind, start.ToIndex = api.KindFailover, api.AnyIndex
		g.Timeline.Note("kill -9 %s, the primary", g.Data.Hosts[group.Writable].Name())
		err = g.Data.Hosts[group.Writable].KillServer()
	case rolledBack:
		stop, err = arm(leader.Proc, "keeper/"+fsm.StateStopping+"/after", actWait)
	case planned: // the request is complete
	}
	if err != nil {
		return err
	}
	var started api.SwitchStarted
	err = g.asked(ctx, api.SwitchStart, start, &started)
	for ; tooEarly(err) && ctx.Err() == nil; err = g.asked(ctx, api.SwitchStart, start, &started) {
		wait(ctx, 20*time.Millisecond)
	}
	if err != nil && !errors.Is(err, api.ErrOutcomeUnknown) && !errors.Is(err, api.ErrNoLeader) && ctx.Err() == nil {
		if now, look := g.group(ctx); look == nil && now.Stamp.Generation == group.Stamp.Generation {
			return fmt.Errorf("the switch was refused: %w", err)
		}
	}
	if way != rolledBack {
		return nil
	}
	defer func() { err = errors.Join(err, stop.disarm()) }()
	if err := stop.await(ctx); err != nil { // the leader changed
		g.Timeline.Note("not aborted: %v", err)
		return nil
	}
	return g.asked(ctx, api.SwitchAbort, api.SwitchRef{ID: started.ID, Reason: "G8"}, nil)
}

// tooEarly reports whether a request opened no switch, and may succeed in a moment.
func tooEarly(err error) bool {
	return errors.Is(err, &api.Error{Code: api.TooFrequent}) || errors.Is(err, api.ErrNoLeader) && !errors.Is(err, api.ErrOutcomeUnknown)
}

// asked calls the current leader.
func (g *striking) asked(ctx context.Context, name string, body, answer any) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	resp, err := g.Quorum.peers.Call(ctx, name, nil, data)
	if err != nil || answer == nil {
		return err
	}
	return json.Unmarshal(resp.Data, answer)
}

// group is the host group, as the leader knows it.
func (g *striking) group(ctx context.Context) (api.Group, error) {
	var list api.GroupListAnswer
	if err := g.asked(ctx, api.GroupList, api.GroupListRequest{}, &list); err != nil {
		return api.Group{}, err
	}
	if len(list.Groups) != 1 {
		return api.Group{}, fmt.Errorf("%d host groups, want one", len(list.Groups))
	}
	return list.Groups[0], nil
}

// ends waits up to the strike's limit for the switch to end without the victim. A switch that needs the victim gets another strikeTime after its
// return. No switch needs the old leader.
func (g *striking) ends(ctx context.Context, s strike, before api.Group, struck time.Duration, came bool, h *hit) error {
	over := func(ctx context.Context) error {
		now, err := g.group(ctx)
		if err == nil && (now.OpenSwitch != "" || now.Stamp.Generation == before.Stamp.Generation) {
			err = fmt.Errorf("switch %q of generation %d is open", now.OpenSwitch, now.Stamp.Generation)
		}
		if err == nil {
			g.record.EndedMS = (g.Timeline.Since() - struck).Milliseconds()
			last, failure := g.Data.Switch(ctx, now.LastSwitch)
			g.record.Switch, err = last.State, failure
		}
		return err
	}
	limited, cancel := context.WithTimeout(ctx, s.limit()-(g.Timeline.Since()-struck))
	err := testkit.Poll(limited, 5*time.Millisecond, over)
	cancel()
	took := g.Timeline.Since() - struck
	if came && err == nil {
		g.Timeline.Bite(s.name(), fmt.Sprintf("the switch ended %d ms later", took.Milliseconds()))
		if s.victim == hitLeader {
			g.ended = append(g.ended, took)
		} else {
			g.other = append(g.other, took)
		}
	}
	if err != nil && came {
		g.Timeline.Bite(s.name(), fmt.Sprintf("the switch was open %v later", s.limit()))
		if s.victim == hitLeader && s.path != failedOver {
			g.late("I8: %s: the switch had not ended %v later: %v", s, s.limit(), err)
		}
	}
	for _, a := range h.arms {
		if err := a.disarm(); err != nil {
			return err
		}
	}
	if back := g.revive(ctx); back != nil {
		return back
	}
	if h.excuse >= 0 {
		g.sampler.excuse(h.excuse)
	}
	if err == nil {
		return nil
	}
	limited, cancel = context.WithTimeout(ctx, strikeTime)
	defer cancel()
	if err := testkit.Poll(limited, 5*time.Millisecond, over); err != nil {
		g.late("I8: %s: the switch had not ended %v after everybody was back: %v", s, strikeTime, err)
	}
	return nil
}

// late records a timeout as a violation. On an overloaded machine it voids the run instead.
func (g *striking) late(format string, args ...any) {
	text, err := os.ReadFile("/proc/loadavg")
	var load float64
	if err == nil {
		_, err = fmt.Sscan(string(text), &load)
	}
	if err == nil && load > crowded*float64(runtime.NumCPU()) {
		g.worse(Void, "the load of this machine is %.0f: %s", load, fmt.Sprintf(format, args...))
		return
	}
	g.Violation(format, args...)
}

// revive resumes and starts everything.
func (g *striking) revive(ctx context.Context) error {
	return errors.Join(g.Quorum.revive(ctx), g.Data.revive())
}

// healthy waits until `zeroctl status` exits with 0. Only a running comparison of rows may outlast limited.
func (g *striking) healthy(ctx, limited context.Context) error {
	const every = 300 * time.Millisecond // each look starts a program
	g.writers.eased.Store(true)
	err := testkit.Poll(limited, every, g.Data.status)
	if err == nil {
		return nil
	}
	if group, look := g.Data.Group(ctx); look != nil || group.Verify == nil || !group.Verify.Running {
		return errors.Join(g.Data.status(ctx), look) // a comparison may just have ended
	}
	comparing, cancel := context.WithTimeout(ctx, compareTime)
	defer cancel()
	return testkit.Poll(comparing, every, g.Data.status)
}

// usable waits until writes are acknowledged, no switch is open, every server has its role and the fleet is healthy.
func (g *striking) usable(ctx context.Context, s strike) error {
	g.writers.eased.Store(g.Data.onMySQL()) // restarts and clones of MySQL need the cores
	limited, cancel := context.WithTimeout(ctx, g.Data.recovery(usableTime))
	defer cancel()
	acked := g.writers.Acked()
	err := testkit.Poll(limited, 50*time.Millisecond, func(ctx context.Context) error {
		if now := g.writers.Acked(); now <= acked {
			return errors.New("no write was acknowledged")
		}
		verdict, err := g.Data.settled(ctx)
		if err != nil {
			return err
		}
		return verdict.Err()
	})
	if err == nil {
		err = g.Quorum.allReady(limited)
	}
	if err == nil {
		err = g.healthy(ctx, limited)
	}
	if err != nil && ctx.Err() == nil {
		g.Data.disorder = true
		g.late("I12: %s: the fleet was not well again %v after everybody was back: %v", s, g.Data.recovery(usableTime), err)
	}
	return ctx.Err()
}
