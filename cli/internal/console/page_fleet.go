package console

import (
	"cmp"
	"slices"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// manyGroups is the number of groups above which those without a finding shrink to their names.
const manyGroups = 24

// Fleet is the page of the whole fleet.
type Fleet struct {
	ClusterID string        `json:"clusterId"`
	Brake     *api.Hold     `json:"brake,omitempty"`
	Findings  []api.Finding `json:"findings" doc:"as in zeroctl status, the most severe first"`
	Groups    []GroupRow    `json:"groups" doc:"those that need a look first"`
	Keepers   []Keeper      `json:"keepers"`
	Proxies   []api.Proxy   `json:"proxies"`
	Up        Tallies       `json:"up" doc:"of the whole fleet, whatever the filter"`

	Disks []view.Disk `json:"disks,omitempty" doc:"of the keepers; a server's page has its own"`

	ServiceAddresses []string        `json:"serviceAddresses,omitempty" doc:"who holds each, and who stands by; absent without a leader"`
	Work             List[work.Item] `json:"work" doc:"the long work that runs"`
}

// Tallies count what is in order. Without live data only the keepers are counted.
type Tallies struct {
	Groups  Tally `json:"groups" doc:"without a finding that needs a look"`
	Servers Tally `json:"servers"`
	Proxies Tally `json:"proxies"`
	Keepers Tally `json:"keepers"`
}

// Tally is a count of a total.
type Tally struct {
	OK int `json:"ok"`
	Of int `json:"of"`
}

func (t *Tally) add(ok bool) {
	t.Of++
	if ok {
		t.OK++
	}
}

// urgency orders groups.
var urgency = []string{toneCritical, toneWarning, toneBusy, toneUnknown, toneOK}

func loadFleet(r *request) (*Fleet, error) {
	f := &Fleet{
		ClusterID: r.view.ClusterID, Brake: r.view.Brake, Groups: []GroupRow{},
		Findings: append([]api.Finding{}, r.findings...), Keepers: append([]Keeper{}, r.keepers...), Proxies: append([]api.Proxy{}, r.view.Proxies...),
	}
	if r.Live {
		f.Disks = view.Disks(nil, r.view.KeeperDisks)
		f.ServiceAddresses = view.ServiceAddresses(r.view.Groups, r.view.Proxies)
	}
	f.Work = r.runningWork("")
	f.Work.Items = keep(f.Work.Items, func(i work.Item) bool { return r.matches(i.Group, i.Server) })
	rows := r.rows()
	for i := range r.view.Groups {
		row := rows.group(&r.view.Groups[i])
		f.Up.Groups.add(row.Tone == toneOK)
		texts := []string{row.Name, row.Cluster}
		for _, s := range row.Servers {
			f.Up.Servers.add(s.Up)
			texts = append(texts, s.Name, s.Address, s.Zone)
		}
		if r.matches(texts...) {
			f.Groups = append(f.Groups, row)
		}
	}
	slices.SortStableFunc(f.Groups, func(a, b GroupRow) int {
		return cmp.Compare(slices.Index(urgency, a.Tone), slices.Index(urgency, b.Tone))
	})
	for _, p := range f.Proxies {
		f.Up.Proxies.add(r.Live && p.Status == api.StatusUp && p.Connected)
	}
	for _, k := range f.Keepers {
		f.Up.Keepers.add(k.Reachable && k.Ready)
	}
	return f, nil
}

// Listed are the groups that get a row.
func (f *Fleet) Listed() []GroupRow { return f.Groups[:len(f.Groups)-len(f.Calm())] }

// Calm are the groups that get only their name.
func (f *Fleet) Calm() []GroupRow {
	if i := slices.IndexFunc(f.Groups, func(g GroupRow) bool { return g.Tone == toneOK }); i >= 0 && len(f.Groups) > manyGroups {
		return f.Groups[i:]
	}
	return nil
}

// How many findings of one kind a page shows, and how many more it folds away.
const (
	findingsPerKind = 3
	foldedPerKind   = 30
)

// findingKind is the incidents of one severity and kind of cause, so that one cause in many groups reads as one.
type findingKind struct {
	Kind, Anchor  string
	Severity      api.Severity
	Shown, Folded []finding.Incident
	More          int // than are shown
}

func kindsOf(findings []api.Finding) (kinds []findingKind) {
	for _, in := range finding.Incidents(findings) {
		i := slices.IndexFunc(kinds, func(k findingKind) bool { return k.Kind == in.Cause.Kind && k.Severity == in.Severity })
		if i < 0 {
			i, kinds = len(kinds), append(kinds, findingKind{Kind: in.Cause.Kind, Anchor: in.Cause.Anchor, Severity: in.Severity})
		}
		for j, f := range in.Consequences {
			if !view.OwnRemedy(f) {
				in.Consequences[j].Remedy, in.Consequences[j].Commands = "", nil
			}
		}
		k := &kinds[i]
		if len(k.Shown) == findingsPerKind {
			k.More++
			k.Folded = append(k.Folded, in)[:min(k.More, foldedPerKind)]
			continue
		}
		if n := len(k.Shown); n > 0 && view.ShareRemedy(k.Shown[n-1], in) {
			k.Shown[n-1].Cause.Remedy = ""
		}
		k.Shown = append(k.Shown, in)
	}
	return kinds
}
