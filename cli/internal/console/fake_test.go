package console

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// fake is a fleet in memory. Its clock stands still until a test moves it.
type fake struct {
	empty []string // requests whose answers have no rows

	mu       sync.Mutex
	now      time.Time
	view     api.ClusterViewAnswer
	switches []api.Switch // newest first
	configs  []api.ConfigShowAnswer
	refusals []string
	pushed   api.ConfigPushAnswer
	mark     string           // is added to every text that a user could choose
	down     error            // the leader's answer to every read
	broken   map[string]error // by request
	age      time.Duration    // of a stale read
	silent   int              // keepers that do not answer
	changes  chan struct{}    // for the watch
	reads    map[string]int
	writes   []written
	refuse   error // of writes
}

type written struct {
	by, name string
	body     any
}

func newFake(groups int) *fake {
	f := &fake{now: time.Date(2026, 3, 1, 14, 30, 0, 0, time.UTC), reads: map[string]int{}, broken: map[string]error{}, changes: make(chan struct{})}
	f.view = fleetOf(groups)
	f.switches, f.configs = switchesAt(f.now), configsAt(f.now)
	f.pushed = api.ConfigPushAnswer{ConfigID: "4.0.0", Cluster: "prod", Proxies: []api.ProxyAck{{ID: "p1", Applied: true}}}
	return f
}

// with changes the fleet.
func (f *fake) with(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *fake) clock() (now time.Time) {
	f.with(func() { now = f.now })
	return now
}

// unmarked are the members whose values zero chooses.
var unmarked = strings.Fields("severity state status agent replica role availability valueType outcome time since created seen content cursor next")

// convert passes in through JSON, and adds mark to its texts.
func convert(in, out any, mark string) error {
	data, err := json.Marshal(in)
	if err != nil {
		return err
	}
	if mark != "" {
		var tree any
		if err := json.Unmarshal(data, &tree); err != nil {
			return err
		}
		return convert(marked(tree, mark), out, "")
	}
	return json.Unmarshal(data, out)
}

func marked(tree any, mark string) any {
	switch v := tree.(type) {
	case string:
		if _, err := time.Parse(time.RFC3339, v); err != nil && v != "" {
			return v + mark
		}
	case []any:
		for i := range v {
			v[i] = marked(v[i], mark)
		}
	case map[string]any:
		for key := range v {
			if !slices.Contains(unmarked, key) {
				v[key] = marked(v[key], mark)
			}
		}
	}
	return tree
}

func (f *fake) Read(_ context.Context, name string, in, out any) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reads[name]++
	if f.down != nil {
		return f.down
	}
	return f.reply(name, in, out)
}

func (f *fake) ReadStale(_ context.Context, _, name string, in, out any) (time.Duration, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.age, f.reply(name, in, out)
}

func (f *fake) reply(name string, in, out any) error {
	if err := f.broken[name]; err != nil {
		return err
	}
	if slices.Contains(f.empty, name) {
		return nil
	}
	var q question
	if err := convert(in, &q, ""); err != nil {
		return err
	}
	for _, text := range []*string{&q.Name, &q.HostGroup, &q.ConfigID, &q.Address} {
		*text = strings.TrimSuffix(*text, f.mark)
	}
	answer, err := f.answer(name, q)
	if err != nil {
		return err
	}
	return convert(answer, out, f.mark)
}

// question has the members of all requests.
type question struct {
	Seconds                                  int64
	Name, HostGroup, ConfigID, Kind, Address string
	ID                                       any
	ToIndex                                  int
	Item                                     uint64 `json:"itemid"`
}

func (f *fake) answer(name string, q question) (any, error) {
	switch name {
	case api.ClusterView:
		return f.view, nil
	case api.GroupList:
		groups := keep(f.view.Groups, func(g api.Group) bool { return g.Name == q.Name })
		if len(groups) == 0 {
			return nil, api.Errorf(api.KeyMissing, "no host group %q", q.Name)
		}
		groups[0].Detail = &api.GroupDetail{Settings: api.GroupSettings{EnableSwitch: true, AutoFailover: true}, Obstacles: f.refusals}
		groups[0].Detail.Verification = &api.Verification{
			Summary:     api.VerifySummary{Result: api.VerifyDiffers, Compared: f.now},
			Run:         &api.VerifyRun{State: api.TaskRunning, Tables: 3, TablesTotal: 9, Uncompared: []api.Uncompared{{Table: "shop.cache", Reason: "it is locked"}}},
			Differences: []api.StandingDifference{{Kind: api.DifferentRows, Table: "shop.items", Verdict: "no majority"}},
		}
		return api.GroupListAnswer{Groups: groups}, nil
	case api.SwitchList:
		return api.SwitchListAnswer{Switches: keep(f.switches, func(s api.Switch) bool { return q.HostGroup == "" || s.HostGroup == q.HostGroup })}, nil
	case api.SwitchShow:
		if i := slices.IndexFunc(f.switches, func(s api.Switch) bool { return s.ID == strings.TrimSuffix(fmt.Sprint(q.ID), f.mark) }); i >= 0 {
			return f.switches[i], nil
		}
		return nil, api.Errorf(api.KeyMissing, "no switch %q", q.ID)
	case api.SwitchDryRun:
		return dryRunOf(f.view.Groups[0], q, f.refusals), nil
	case api.ConfigList:
		var list api.ConfigListAnswer
		for _, c := range f.configs {
			list.Configs = append(list.Configs, c.ConfigInfo)
		}
		return list, nil
	case api.ConfigShow:
		if i := slices.IndexFunc(f.configs, func(c api.ConfigShowAnswer) bool { return q.ConfigID == "" || c.ConfigID == q.ConfigID }); i >= 0 {
			return f.configs[i], nil
		}
		return nil, api.Errorf(api.KeyMissing, "no version %s", q.ConfigID)
	case api.ProxySessions:
		return api.ProxySessionsAnswer{Sessions: []api.ClientSession{clientSessions[0].ClientSession}}, nil
	case api.TaskList:
		return api.TaskListAnswer{Tasks: keep(tasksAt(f.now), func(t api.Task) bool { return q.Kind == "" || t.Kind == q.Kind })}, nil
	case api.TrendsRead:
		return trendsAt(f.now, q.Seconds, f.view.Groups[0]), nil
	case api.HistoryRead:
		return historyAt(f.now, q.Item), nil
	}
	if answer, ok := listsAt(f.now)[name]; ok {
		return answer, nil
	}
	return nil, api.Errorf(api.UnknownRequest, "the fake does not know %s", name)
}

func (f *fake) Watch(ctx context.Context, _ api.WatchRequest, each func(api.WatchLine) error) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-f.changes:
			if err := each(api.WatchLine{Events: []api.WatchEvent{{Kind: api.WatchGroup}}}); err != nil {
				return err
			}
		}
	}
}

func (f *fake) RollCall(context.Context, []api.Member) (roll Roll) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var own []api.Finding
	for i, m := range f.view.Members {
		k := Keeper{Name: m.Name + f.mark, Address: m.Address, Version: m.Version, Reachable: true, Ready: f.down == nil, State: "follower", Term: 7, Applied: 48211}
		if i < f.silent {
			k = Keeper{Name: k.Name, Address: k.Address, Error: "connection refused"}
			own = append(own, finding.KeeperUnreachable.About(k.Name, "keeper %s (%s) is not reachable from here: %s", k.Name, k.Address, k.Error))
		} else if m.Leader {
			k.State = "leader"
		}
		roll.Keepers = append(roll.Keepers, k)
	}
	roll.Judge = func(view *api.ClusterViewAnswer, problem error) []api.Finding {
		if problem != nil {
			return append([]api.Finding{finding.NoLeader.About(finding.Cluster, "%s", problem)}, own...)
		}
		return slices.Concat(view.Findings, own)
	}
	return roll
}

func (f *fake) Count(context.Context) (total Digests, recent *Digests, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reads[api.ProxyDigests]++
	if err := f.broken[api.ProxyDigests]; err != nil {
		return total, nil, err
	}
	err = convert(Digests{List: digests, Proxies: 2}, &total, f.mark)
	if f.reads[api.ProxyDigests] > 1 {
		recent = &total
	}
	return total, recent, err
}

func (f *fake) Sessions(context.Context) (list []Session, _ []Silent, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reads[api.ProxySessions]++
	if err := f.broken[api.ProxySessions]; err != nil {
		return nil, nil, err
	}
	err = convert(clientSessions, &list, f.mark)
	return list, nil, err
}

func (*fake) Refusals(g *api.Group) []string { return g.Detail.Obstacles }

func (f *fake) storage(_ context.Context, group string) (a Archive, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.broken["storage"]; err != nil {
		return a, err
	}
	err = convert(archiveAt(f.now, group), &a, f.mark)
	return a, err
}

// writer records a person's changes. A switch moves the first group's primary at once.
func (f *fake) writer(person string) Writer {
	return func(_ context.Context, name string, in, out any) error {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.writes = append(f.writes, written{person, name, in})
		if f.refuse != nil {
			return f.refuse
		}
		switch out := out.(type) {
		case *api.SwitchStarted:
			f.move(in.(api.SwitchStartRequest).ToIndex)
			out.ID = f.switches[0].ID
		case *api.ConfigPushAnswer:
			*out = f.pushed
		}
		return nil
	}
}

func (f *fake) move(to int) {
	g := &f.view.Groups[0]
	g.Writable = max(to, 0)
	g.Primary = g.Datasources[g.Writable].Address
	g.Stamp.Generation++
}
