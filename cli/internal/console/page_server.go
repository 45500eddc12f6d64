package console

import (
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/literal"
)

// recentTasks is how many clones and backups a server's page lists.
const recentTasks = 5

// ServerPage is the page of one database server.
type ServerPage struct {
	Server
	Group    GroupRow         `json:"group"`
	Agent    *api.Agent       `json:"agent,omitempty" doc:"with its last heartbeat; absent if the server has none"`
	Findings []api.Finding    `json:"findings" doc:"about this server, and its group's primary-down"`
	Switches List[api.Switch] `json:"switches" doc:"the newest from or to this server"`
	Tasks    List[api.Task]   `json:"tasks" doc:"its newest clones and backups"`

	Disks []view.Disk `json:"disks,omitempty"`
}

// server finds the server that the parameter "address" means, as its group and its place there.
func (r *request) server() (*api.Group, int, error) {
	word, known := r.query.Get("address"), r.observer.names()
	for i, g := range r.view.Groups {
		if at := slices.IndexFunc(g.Datasources, func(d api.GroupMember) bool { return d.Address == word || known.of(d.Address) == word }); at >= 0 {
			return &r.view.Groups[i], at, nil
		}
	}
	if !r.Live {
		return nil, 0, api.Errorf(api.NoLeader, "nothing is known of server %q: %s", word, r.Problem)
	}
	return nil, 0, api.Errorf(api.KeyMissing, "no host group has a server %q", word)
}

func loadServer(r *request) (*ServerPage, error) {
	g, at, err := r.server()
	if err != nil {
		return nil, err
	}
	rows, address := r.rows(), g.Datasources[at].Address
	p := &ServerPage{Group: rows.group(g), Agent: rows.agents[address]}
	p.Server = p.Group.Servers[at]
	if p.Agent != nil && r.Live {
		p.Disks = view.Disks([]api.Agent{*p.Agent}, nil)
	}
	p.Findings = keep(r.findings, func(f api.Finding) bool {
		return f.Subject == address || f.Group == g.Name && (f.Kind == string(finding.PrimaryDown) || f.Kind == string(finding.PrimaryEmpty))
	})
	if p.Switches = r.switches(g.Name, maxSwitches, g.Stamp, g.OpenSwitch); p.Switches.Error == "" {
		p.Switches = listOf(keep(p.Switches.Items, func(s api.Switch) bool { return s.From == address || s.To == address && !s.Provisional }), recentSwitches, false, nil)
	}
	tasks, err := read[api.TaskListAnswer](r, api.TaskList, api.TaskListRequest{Address: address, Page: api.Page{Limit: recentTasks}})
	p.Tasks = listOf(tasks.Tasks, recentTasks, tasks.Next != "", err)
	return p, nil
}

// planHandsOff begins or ends a replica's server maintenance.
func planHandsOff(r *request, params url.Values) (*plan, error) {
	g, err := r.groupNow(params.Get("group"))
	if err != nil {
		return nil, err
	}
	ask := api.GroupHandsOffRequest{HostGroup: g.Name, Address: params.Get("address")}
	at := slices.IndexFunc(g.Datasources, func(d api.GroupMember) bool { return d.Address == ask.Address })
	if at < 0 {
		return nil, api.Errorf(api.KeyMissing, "host group %s has no server %q", g.Name, ask.Address)
	}
	name, hold := r.observer.names().of(ask.Address), g.Datasources[at].HandsOff
	p := &plan{Back: link("server", "address", ask.Address), words: []string{"group", "hands-off", g.Name, ask.Address, params.Get("to")}}
	if ask.On, p.saw, err = wanted(params, "maintenance mode of "+name, hold); err != nil {
		return nil, err
	}
	body := func(reason string) any { ask.Reason = reason; return ask }
	if !ask.On {
		p.Title, p.Button = "End maintenance mode of "+name, "End maintenance mode"
		p.Effect = fmt.Sprintf("The server replicates from the primary again. %s began maintenance mode: %s", hold.By, hold.Reason)
		return p.sends(api.GroupHandsOff, name+" has left maintenance mode.", body), nil
	}
	if ask.Address == g.Primary {
		return nil, api.Errorf(api.Conflict, "%s is the primary of %s: switch to another server first", name, g.Name)
	}
	p.Title, p.Button, p.Reason, p.Effect = "Put "+name+" into maintenance mode", "Begin maintenance mode", reasonRequired, "It lasts until somebody ends it."
	p.Effects = []string{
		"the server stops acknowledging, and leaves the semi-sync set; the keepers refuse that for the last replica that acknowledges",
		"its replication is neither started nor repointed, and it is neither cloned nor promoted", "its agent still keeps it read-only",
	}
	if text := params.Get("for"); text != "" {
		length, err := literal.Duration(text)
		if err != nil || length < time.Second {
			return nil, api.Errorf(api.BadRequest, "%q is not a duration for maintenance mode: want at least 1s, such as 2h", text)
		}
		ask.ForMS, p.words, p.Effect = length.Milliseconds(), append(p.words, "--for", text), "It ends by itself after "+text+"."
	}
	return p.sends(api.GroupHandsOff, name+" is in maintenance mode.", body), nil
}
