package console

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
)

// Move is the page on which a person picks a new primary and sees the checks.
type Move struct {
	Group  GroupRow                `json:"group"`
	Kind   string                  `json:"kind"`
	To     string                  `json:"to,omitempty"`
	DryRun *api.SwitchDryRunAnswer `json:"dryRun,omitempty" doc:"absent until a switchover has its new primary"`
	Form   *form                   `json:"-"`
}

func loadMove(r *request) (*Move, error) {
	g, err := r.groupNow(r.query.Get("group"))
	if err != nil {
		return nil, err
	}
	p := &Move{Group: r.rows().group(g), Kind: cmp.Or(r.query.Get("kind"), api.KindPlanned), To: r.query.Get("to")}
	if p.Kind == api.KindPlanned && p.To == "" {
		return p, nil
	}
	start, err := switchRequest(g, r.query)
	if err != nil {
		return nil, err
	}
	start.Reason = "dry run"
	found, err := readNow[api.SwitchDryRunAnswer](r, api.SwitchDryRun, start)
	if err != nil {
		return nil, err
	}
	p.DryRun = &found
	if found.Would {
		p.Form = r.form("switch", r.query, switchPlan(g, start))
	}
	return p, nil
}

// Failed are the checks that refuse the switch.
func (m *Move) Failed() []api.Check {
	return keep(m.DryRun.Checks, func(c api.Check) bool { return !c.OK })
}

// Differs reports whether a difference for clients refuses a planned switch to the chosen server.
func (m *Move) Differs() bool {
	return m.Kind == api.KindPlanned && slices.ContainsFunc(m.Group.Servers, func(s Server) bool {
		return s.Address == m.To && slices.ContainsFunc(s.Differences, func(d api.Difference) bool { return d.Refuses })
	})
}

// Needless reports whether a failover would replace a primary that works.
func (m *Move) Needless() bool {
	return m.Kind == api.KindFailover && slices.ContainsFunc(m.Group.Servers, func(s Server) bool { return s.writablePrimary })
}

// groupNow reads a host group from the leader.
func (r *request) groupNow(name string) (*api.Group, error) {
	if name == "" {
		return nil, api.Errorf(api.BadRequest, "the host group is missing")
	}
	list, err := readNow[api.GroupListAnswer](r, api.GroupList, api.GroupListRequest{Name: name})
	if err != nil {
		return nil, err
	}
	if len(list.Groups) != 1 {
		return nil, api.Errorf(api.KeyMissing, "there is no host group %q", name)
	}
	return &list.Groups[0], nil
}

// switchRequest names the present primary, so that the keepers refuse the request once it has moved.
func switchRequest(g *api.Group, params url.Values) (api.SwitchStartRequest, error) {
	start := api.SwitchStartRequest{HostGroup: g.Name, FromIndex: new(g.Writable), ToIndex: api.AnyIndex}
	switch kind := params.Get("kind"); kind {
	case api.KindFailover:
		start.Kind = kind
	case "", api.KindPlanned:
		start.AcceptDifferences = params.Get("accept") == "1"
	default:
		return start, api.Errorf(api.BadRequest, "there is no kind of switch %q: want planned or failover", kind)
	}
	to := params.Get("to")
	if i := slices.IndexFunc(g.Datasources, func(d api.GroupMember) bool { return d.Address == to }); i >= 0 {
		start.ToIndex = g.Datasources[i].Index
	} else if to != "" || start.Kind != api.KindFailover {
		return start, api.Errorf(api.KeyMissing, "host group %s has no server %q", g.Name, to)
	}
	return start, nil
}

func planSwitch(r *request, params url.Values) (*plan, error) {
	g, err := r.groupNow(params.Get("group"))
	if err != nil {
		return nil, err
	}
	start, err := switchRequest(g, params)
	if err != nil {
		return nil, err
	}
	return switchPlan(g, start), nil
}

func switchPlan(g *api.Group, start api.SwitchStartRequest) *plan {
	p := &plan{
		Title: "Switch " + g.Name, Button: "Switch now", Reason: reasonRequired, Back: link("group", "name", g.Name),
		Effect: "The proxies hold writes while the primary moves. Clients see a pause.",
		words:  []string{"switch", "start", "--group", g.Name, "--from", g.Primary},
		// The generation rises with every switch, so a primary that has moved away and back outdates the page too.
		saw: fmt.Sprint(g.Stamp.Epoch, g.Stamp.Generation, g.Primary, g.Writable, start.ToIndex),
		do: func(ctx context.Context, write Writer, reason string) (outcome, error) {
			var started api.SwitchStarted
			start.Reason = reason
			err := write(ctx, api.SwitchStart, start, &started)
			return outcome{next: link("switch", "id", started.ID)}, err
		},
	}
	for _, d := range g.Datasources {
		if d.Index == start.ToIndex { // a copied command may run after a push has renumbered the servers
			p.words = append(p.words, "--to", d.Address)
		}
	}
	if start.AcceptDifferences {
		p.words = append(p.words, "--accept-differences")
	}
	if start.Kind == api.KindFailover {
		p.Title, p.Button, p.Grave, p.words = "Fail over "+g.Name, "Fail over now", true, append(p.words, "--failover")
		p.Effect = "The keepers treat " + g.Primary + " as lost. Its connections are closed, and open transactions fail."
	}
	return p
}
