package hooks

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/internal/suspension"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	looksPerSettle = 8
	longestRetry   = time.Minute // between two tries of a hook that fails
)

// Notifier tells hooks when a finding is raised or cleared, at least once. It has no queue: an event is pending while
// what a hook was told differs from the settled findings.
type Notifier struct {
	env      *feature.Env
	specs    []hook.Spec // those that asked for findings
	settle   time.Duration
	timeline *incident.Timeline
	check    func() // runs a round of checks, which feeds the timeline

	mu      sync.Mutex
	told    map[fsm.NoticeKey]fsm.Notice
	failing map[string]string // the last error, by hook
}

// NewNotifier returns a Notifier for this keeper's hooks. A finding must last for settle before it is raised, and be gone
// for as long before it is cleared.
func NewNotifier(env *feature.Env, specs []hook.Spec, settle time.Duration, timeline *incident.Timeline, check func()) *Notifier {
	n := &Notifier{env: env, settle: settle, timeline: timeline, check: check}
	for _, spec := range specs {
		if slices.Contains(spec.On, hook.FindingRaised) || slices.Contains(spec.On, hook.FindingCleared) {
			n.specs = append(n.specs, spec)
		}
	}
	return n
}

// Handlers implements feature.Feature. Hooks have no requests.
func (n *Notifier) Handlers() wire.Handlers { return nil }

// Failing returns the error of each hook whose last event failed.
func (n *Notifier) Failing() map[string]string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.failing)
}

// Lead watches the findings until the term ends. Each hook has a goroutine, so a hung hook delays only itself.
func (n *Notifier) Lead(ctx context.Context, term uint64) {
	if !suspension.Await(ctx, n.env) {
		return
	}
	n.resume(n.env.Store.State().Notices())
	var all sync.WaitGroup
	defer all.Wait()
	for _, spec := range n.specs {
		all.Go(func() { n.deliver(ctx, spec) })
	}
	// Without such hooks, only the notices of former ones remain to be deleted.
	for (len(n.specs) > 0 || len(n.env.Store.State().Notices()) > 0) && wait.Sleep(ctx, n.settle/looksPerSettle) {
		n.check()
		n.record(ctx, term)
	}
}

// resume loads the findings that earlier leaders sent to the hooks. They stay raised until this leader has not seen them for the
// settle time.
func (n *Notifier) resume(notices []*fsm.Notice) {
	n.mu.Lock()
	defer n.mu.Unlock()
	raised := map[incident.ID]time.Time{}
	n.told, n.failing = map[fsm.NoticeKey]fsm.Notice{}, map[string]string{}
	for _, notice := range notices {
		if slices.ContainsFunc(n.specs, func(s hook.Spec) bool { return s.Name == notice.Key.Hook }) {
			n.told[notice.Key] = *notice
			raised[idOf(notice.Key)] = time.Unix(0, notice.Since)
		}
	}
	n.timeline.Resume(incident.Delays{Settle: n.settle, Step: n.settle / looksPerSettle}, raised)
}

func idOf(key fsm.NoticeKey) incident.ID {
	return incident.ID{Kind: key.Kind, Group: key.Group, Subject: key.Subject}
}

// released returns a finding without the members that released hooks do not know.
func released(f api.Finding) api.Finding {
	return api.Finding{
		Kind: f.Kind, Severity: f.Severity, Subject: f.Subject, Group: f.Group, Text: f.Text, Remedy: f.Remedy, Commands: f.Commands,
		Anchor: f.Anchor, Since: f.Since, OrEarlier: f.OrEarlier,
	}
}

// change is a pending event of one hook.
type change struct {
	event   string
	notice  fsm.Notice
	finding api.Finding
}

// pending returns a hook's pending events, the oldest finding first.
func (n *Notifier) pending(name string) (list []change) {
	n.mu.Lock()
	defer n.mu.Unlock()
	alarms := n.timeline.Alarms()
	for id, a := range alarms {
		key, severity := fsm.NoticeKey{Hook: name, Kind: id.Kind, Group: id.Group, Subject: id.Subject}, string(a.Finding.Severity)
		if a.Present && n.told[key].Severity != severity {
			list = append(list, change{hook.FindingRaised, fsm.Notice{Key: key, Severity: severity, Since: a.Since.UnixNano()}, released(a.Finding)})
		}
	}
	for key, notice := range n.told {
		if _, stands := alarms[idOf(key)]; key.Hook == name && !stands {
			f := finding.Kind(key.Kind).About(key.Subject, "%s of %s has cleared", key.Kind, key.Subject)
			f.Group, f.Severity, f.Remedy = key.Group, api.Severity(notice.Severity), ""
			list = append(list, change{hook.FindingCleared, notice, f})
		}
	}
	slices.SortFunc(list, func(a, b change) int {
		return cmp.Or(cmp.Compare(a.notice.Since, b.notice.Since), cmp.Compare(a.id(), b.id()))
	})
	return list
}

// id is the same in each delivery of an event by one leader.
func (c change) id() string {
	k := c.notice.Key
	return fmt.Sprintf("%s/%s/%s/%s/%d/%s", k.Kind, k.Group, k.Subject, c.notice.Severity, c.notice.Since, c.event)
}

// deliver sends one hook its events. After a failure it pauses, and turns to the next event, so that none blocks the others.
func (n *Notifier) deliver(ctx context.Context, spec hook.Spec) {
	idle := n.settle / looksPerSettle
	for pause, skip := idle, 0; wait.Sleep(ctx, pause); {
		var err error
		list := n.pending(spec.Name)
		for i := 0; i < len(list) && err == nil; i++ {
			err = n.tell(ctx, spec, list[(i+skip)%len(list)])
		}
		if ctx.Err() != nil {
			return // the next leader repeats the event
		}
		n.noteOutcome(spec.Name, err)
		if err == nil {
			pause, skip = idle, 0
		} else {
			pause, skip = wait.Backoff{Min: idle, Max: longestRetry}.After(pause), skip+1
		}
	}
}

// tell runs the hook if it asked for the event. A hook that asked for only one of the two events gets the same notices.
func (n *Notifier) tell(ctx context.Context, spec hook.Spec, c change) error {
	if slices.Contains(spec.On, c.event) {
		e := hook.Event{ID: c.id(), Event: c.event, Step: hook.Finding, Group: c.finding.Group, Finding: &c.finding, Keeper: n.env.Name()}
		e.Time = display.Time(c.notice.Since)
		if c.event == hook.FindingCleared {
			e.Time = n.env.Now().UTC()
		}
		if _, err := spec.Run(ctx, e); err != nil {
			return err
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.told[c.notice.Key] = c.notice
	if c.event == hook.FindingCleared {
		delete(n.told, c.notice.Key)
	}
	return nil
}

// noteOutcome keeps a hook's last error, and logs the first of a series.
func (n *Notifier) noteOutcome(name string, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err == nil {
		delete(n.failing, name)
		return
	}
	if n.failing[name] == "" {
		n.env.Log.Warn("a hook failed on a finding, and will be tried again", "hook", name, "error", err)
	}
	n.failing[name] = err.Error()
}

// record brings the stored notices closer to what the hooks were told. Until it succeeds, the next leader would repeat events.
func (n *Notifier) record(ctx context.Context, term uint64) {
	n.mu.Lock()
	unstored := maps.Clone(n.told)
	n.mu.Unlock()
	var c fsm.RecordNotices
	stored := n.env.Store.State().Notices()
	for _, notice := range stored {
		switch now, told := unstored[notice.Key]; {
		case !told && len(c.Delete) < fsm.MaxNoticesAtOnce:
			c.Delete = append(c.Delete, notice.Key)
		case now == *notice:
			delete(unstored, notice.Key)
		}
	}
	maxPuts := min(fsm.MaxNoticesAtOnce-len(c.Delete), fsm.MaxNotices-len(stored))
	for _, notice := range unstored {
		if len(c.Put) < maxPuts {
			c.Put = append(c.Put, notice)
		}
	}
	if len(c.Put)+len(c.Delete) == 0 || !propose.Supported(n.env, &c) {
		return
	}
	if err := propose.InTerm(ctx, n.env, term, &c); err != nil && ctx.Err() == nil {
		n.env.Log.Debug("what the hooks know of findings is not recorded yet", "error", err)
	}
}
