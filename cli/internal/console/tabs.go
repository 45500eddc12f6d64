package console

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// tabsEvery is the pause between two looks at which features the fleet uses.
const tabsEvery = 5 * time.Second

// tab is a link of the navigation. Its page answers also while the tab is hidden.
type tab struct {
	Section, Link string
	inUse         func(*usage) bool // nil: every fleet uses it
}

var tabs = []tab{
	{"Fleet", "./", nil},
	{"Switches", "switches", nil},
	{"Queries", "queries", nil},
	{"Backups", "backups", (*usage).backups},
	{"Configuration", "config", nil},
	{"Tunnels", "tunnels", (*usage).tunnels},
	{"Monitoring", "monitoring", (*usage).monitoring},
	{"Trust", "trust", (*usage).trust},
	{"Events", "events", nil},
}

// navigation hides the tabs of the features that are known to be unused. It reads in the background, so that no page waits for it.
type navigation struct {
	cfg      Config
	observer *observer

	mu     sync.Mutex
	unused map[string]bool // by section
}

func (n *navigation) run(ctx context.Context) {
	for {
		pause := tabsEvery
		if !n.look(ctx) {
			pause = viewGap
		}
		if !wait.Sleep(ctx, pause) {
			return
		}
	}
}

// look asks about each feature, and returns false if there is no leader to ask. A tab stays as it is if a read fails.
func (n *navigation) look(ctx context.Context) bool {
	seen := n.observer.snapshot()
	if !seen.led {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	for _, t := range tabs {
		u := &usage{ctx: ctx, source: n.cfg.Source, view: seen.view}
		used := t.inUse == nil || t.inUse(u)
		if !used && u.err != nil {
			n.cfg.Logger.Debug("cannot tell whether a feature is in use", "tab", t.Section, "error", u.err)
			continue
		}
		n.mu.Lock()
		n.unused[t.Section] = !used
		n.mu.Unlock()
	}
	return true
}

// shown returns the tabs for a page of a section, whose own tab is always among them.
func (n *navigation) shown(section string) []tab {
	n.mu.Lock()
	defer n.mu.Unlock()
	return keep(tabs, func(t tab) bool { return t.Section == section || !n.unused[t.Section] })
}

// usage finds out whether one feature is in use, and collects the errors of its reads.
type usage struct {
	ctx    context.Context
	source Source
	view   *api.ClusterViewAnswer
	err    error
}

func askFor[T any](u *usage, name string, in any) (out T) {
	u.err = errors.Join(u.err, u.source.Read(u.ctx, name, in, &out))
	return out
}

var firstRow = api.Page{Limit: 1}

// backups also counts a running clone, because that page cancels it.
func (u *usage) backups() bool {
	if slices.ContainsFunc(u.view.Groups, func(g api.Group) bool { return g.ArchiveAgeMS != nil }) {
		return true
	}
	tasks := askFor[api.TaskListAnswer](u, api.TaskList, api.TaskListRequest{Page: api.Page{Limit: maxRead}}).Tasks
	return slices.ContainsFunc(tasks, func(t api.Task) bool {
		return t.Kind == api.TaskBackup || t.Kind == api.TaskClone && t.State == api.TaskRunning
	})
}

func (u *usage) tunnels() bool {
	return len(u.view.Nodes) > 0 ||
		len(askFor[api.ServiceListAnswer](u, api.ServiceList, api.ServiceListRequest{Page: firstRow}).Services) > 0 ||
		len(askFor[api.TunnelClientListAnswer](u, api.TunnelClientList, api.TunnelClientListRequest{Page: firstRow}).Clients) > 0
}

func (u *usage) monitoring() bool {
	list := func(kind string) api.MonitorListAnswer {
		return askFor[api.MonitorListAnswer](u, api.MonitorList, api.MonitorListRequest{Kind: kind, Page: firstRow})
	}
	return len(list(api.MonitorKindHost).Hosts) > 0 || len(list(api.MonitorKindProxy).Proxies) > 0
}

func (u *usage) trust() bool { return u.view.Trust != nil && u.view.Trust.Version > 0 }
