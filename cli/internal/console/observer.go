package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// viewEvery is the pause between two views. A change of a group or a switch shortens it to viewGap.
	viewEvery = time.Second
	viewGap   = 100 * time.Millisecond
	// viewLife is how long a view may support a verdict. rollLife is longer, because a silent keeper delays a roll call by 2 s.
	viewLife = 3 * time.Second
	rollLife = 6 * time.Second
	// staleTimeout bounds a read from one keeper.
	staleTimeout = 2 * time.Second
)

// errNoAnswer stands for a read that is still waiting.
var errNoAnswer = api.Errorf(api.Deadline, "no leader has answered within %s", viewLife)

// timedView is a view of the cluster.
type timedView struct {
	view   *api.ClusterViewAnswer
	at     time.Time // when it was true; zero: unknown
	keeper Keeper    // that gave it
}

// observer keeps the newest of what the keepers have said.
type observer struct {
	cfg              Config
	viewNow, rollNow wakeup
	started          time.Time

	mu      sync.Mutex
	led     timedView // from the leader
	problem error     // of the last read from the leader
	stale   timedView // from any keeper, while no leader answers
	roll    Roll
	rollAt  time.Time
	rollOf  []api.Member
	named   names // of the newest view
}

func (o *observer) names() names {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.named
}

func newObserver(cfg Config) *observer {
	return &observer{cfg: cfg, viewNow: newWakeup(), rollNow: newWakeup(), started: cfg.Now()}
}

// follow reads the leader's view again and again.
func (o *observer) follow(ctx context.Context) {
	for {
		o.look(ctx)
		if !wait.Sleep(ctx, viewGap) || !o.viewNow.sleep(ctx, viewEvery-viewGap) {
			return
		}
	}
}

// look reads the leader's view once.
func (o *observer) look(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, o.cfg.Timeout)
	defer cancel()
	asked, view := o.cfg.Now(), new(api.ClusterViewAnswer)
	err := o.cfg.Source.Read(ctx, api.ClusterView, struct{}{}, view)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.problem = err
	if err != nil {
		return
	}
	o.led, o.stale = timedView{view, asked, Keeper{Name: view.Leader.Name, Address: view.Leader.Address}}, timedView{}
	o.named = namesOf(view.Agents, view.Groups)
	if since(o.cfg.Now(), asked) > viewLife || !slices.Equal(view.Members, o.rollOf) {
		o.viewNow.signal() // the read has waited for an election, so its time is unknown
		o.rollNow.signal()
	}
}

// watch brings the next view forward when a primary moves. The views' own rhythm covers a watch that fails.
func (o *observer) watch(ctx context.Context) {
	for {
		err := o.cfg.Source.Watch(ctx, api.WatchRequest{Kinds: []string{api.WatchGroup, api.WatchSwitch, api.WatchConfig}}, func(line api.WatchLine) error {
			if len(line.Events) > 0 {
				o.viewNow.signal()
			}
			return nil
		})
		o.cfg.Logger.Debug("the watch has ended", "error", err)
		if !wait.Sleep(ctx, viewEvery) {
			return
		}
	}
}

// callRolls asks each keeper for its own status again and again.
func (o *observer) callRolls(ctx context.Context) {
	for {
		o.callRoll(ctx)
		if !wait.Sleep(ctx, viewGap) || !o.rollNow.sleep(ctx, viewEvery-viewGap) {
			return
		}
	}
}

// callRoll asks each keeper for its status. While no leader answers, it also fetches what the most advanced keeper last knew.
func (o *observer) callRoll(ctx context.Context) {
	asked, members := o.cfg.Now(), o.snapshot().view.Members
	roll := o.cfg.Source.RollCall(ctx, members)
	o.mu.Lock()
	o.roll, o.rollAt, o.rollOf = roll, asked, members
	led := o.trouble() == nil
	o.mu.Unlock()
	reachable := slices.DeleteFunc(slices.Clone(roll.Keepers), func(k Keeper) bool { return !k.Reachable })
	if led || len(reachable) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, staleTimeout)
	defer cancel()
	s := timedView{view: new(api.ClusterViewAnswer), keeper: slices.MaxFunc(reachable, func(a, b Keeper) int { return cmp.Compare(a.Applied, b.Applied) })}
	asked = o.cfg.Now()
	age, err := o.cfg.Source.ReadStale(ctx, s.keeper.Address, api.ClusterView, struct{}{}, s.view)
	if err != nil {
		o.cfg.Logger.Debug("a keeper gave no stale view", "keeper", s.keeper.Address, "error", err)
		return
	}
	if age != UnknownAge {
		s.at = asked.Add(-age)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.trouble() != nil {
		o.stale, o.named = s, namesOf(s.view.Agents, s.view.Groups)
	}
}

// trouble says why the leader's view supports no verdict, or returns nil. The caller holds mu.
func (o *observer) trouble() error {
	if o.problem == nil && (o.led.view == nil || since(o.cfg.Now(), o.led.at) > viewLife) {
		return errNoAnswer
	}
	return o.problem
}

// State says how the fleet is, and how far the rest of an answer can be trusted.
type State struct {
	Verdict  string `json:"verdict" doc:"healthy exactly when zeroctl status exits with 0; else announced, warning, critical, or unknown"`
	Live     bool   `json:"live" doc:"a leader has answered within the last seconds; otherwise the data is what was last known"`
	Critical int    `json:"critical" doc:"number of critical findings"`
	Warnings int    `json:"warnings" doc:"number of warnings"`
	Keeper   string `json:"keeper,omitempty" doc:"the keeper that gave the data; absent if none has"`
	AgeMS    *int64 `json:"ageMs,omitempty" doc:"age of the data; absent if it is unknown"`
	Problem  string `json:"problem,omitempty" doc:"why the data is not live"`
	NoLeader bool   `json:"noLeader,omitempty" doc:"keepers answer, but have no leader; writes stop, except in failsafe mode"`
}

// Alarm begins the title of a browser's tab. It is empty for a healthy fleet.
func (s State) Alarm() string {
	switch {
	case s.NoLeader:
		return "✖ No leader · "
	case !s.Live:
		return "? Unknown · "
	case s.Critical > 0:
		return fmt.Sprintf("✖ %d critical · ", s.Critical)
	case s.Warnings > 0:
		return "▲ " + view.Count(s.Warnings, "warning", "warnings") + " · "
	}
	return ""
}

// snapshot is what the console knows at one moment. Its parts are shared, and nobody changes them.
type snapshot struct {
	State
	view     *api.ClusterViewAnswer // never nil
	findings []api.Finding
	keepers  []Keeper
	// led means that reads go to the leader. Otherwise they go to the keeper at staleAt, if there is one.
	led     bool
	staleAt string
}

var errRollPending = errors.New("the console is still asking the keepers")

func (o *observer) snapshot() *snapshot {
	o.mu.Lock()
	now, trouble, seen, stale, roll := o.cfg.Now(), o.trouble(), o.led, o.stale, o.roll
	rolled := roll.Judge != nil && since(now, o.rollAt) <= rollLife
	// A roll call that knew other members would take some keepers for strangers.
	matches := seen.view != nil && slices.EqualFunc(seen.view.Members, o.rollOf, func(a, b api.Member) bool { return a.ID == b.ID })
	o.mu.Unlock()

	s := &snapshot{State: State{Verdict: view.Unknown}, view: new(api.ClusterViewAnswer), led: trouble == nil}
	if rolled {
		s.keepers = roll.Keepers
	}
	switch {
	case !rolled, trouble == nil && !matches, trouble == error(errNoAnswer) && since(now, o.started) < viewLife:
		s.Problem = errRollPending.Error()
	case trouble != nil:
		s.findings, s.Problem = roll.Judge(nil, trouble), explain(trouble)
		if statusOf(trouble) == http.StatusServiceUnavailable { // the findings have the details
			s.Problem = "no leading keeper answers"
		}
		if hasKind(s.findings, finding.LeaderUnreachable) {
			s.Problem = "the keepers have a leader, but the console cannot reach it"
		}
	default:
		s.findings, s.Live = roll.Judge(seen.view, nil), true
	}
	if trouble != nil && stale.view != nil {
		s.staleAt = stale.keeper.Address
		if seen.view == nil || !stale.at.Before(seen.at) {
			seen = stale
		}
	}
	if seen.view != nil {
		s.view, s.Keeper = seen.view, cmp.Or(seen.keeper.Name, seen.keeper.Address)
	}
	if !seen.at.IsZero() {
		s.AgeMS = new(since(now, seen.at).Milliseconds())
	}
	s.NoLeader = hasKind(s.findings, finding.NoLeader)
	s.Critical, s.Warnings = view.Tally(s.findings)
	if s.Live {
		s.Verdict = view.Verdict(s.findings)
	}
	return s
}

// group finds a host group in the view.
func (s *snapshot) group(name string) (*api.Group, error) {
	if i := slices.IndexFunc(s.view.Groups, func(g api.Group) bool { return g.Name == name }); i >= 0 {
		return &s.view.Groups[i], nil
	}
	if !s.Live {
		return nil, api.Errorf(api.NoLeader, "nothing is known of host group %q: %s", name, s.Problem)
	}
	return nil, api.Errorf(api.KeyMissing, "there is no host group %q", name)
}
