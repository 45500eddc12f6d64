package console

import (
	"context"
	"fmt"
	"net/url"
	"strconv"

	"github.com/zerokeeper/zero/transport/api"
)

// sends makes p send one request, and return to where the person came from.
func (p *plan) sends(name, notice string, body func(reason string) any) *plan {
	p.do = func(ctx context.Context, write Writer, reason string) (outcome, error) {
		return outcome{p.Back, notice}, write(ctx, name, body(reason), nil)
	}
	return p
}

func planAbort(r *request, params url.Values) (*plan, error) {
	s, err := readNow[api.Switch](r, api.SwitchShow, api.SwitchRef{ID: params.Get("id")})
	if err != nil {
		return nil, err
	}
	if !s.Open {
		return nil, api.Errorf(api.Conflict, "switch %s has ended already: it is %s", s.ID, s.State)
	}
	p := &plan{
		Title: "Abort switch " + s.ID, Button: "Abort the switch", Reason: reasonRequired, Back: link("switch", "id", s.ID),
		Effect: "The switch rolls back, and writes resume on " + s.From + ". After its commit point the keepers refuse that.",
		words:  []string{"switch", "abort", s.ID},
	}
	return p.sends(api.SwitchAbort, "Switch "+s.ID+" is being rolled back.", func(reason string) any { return api.SwitchRef{ID: s.ID, Reason: reason} }), nil
}

func planAck(r *request, params url.Values) (*plan, error) {
	s, err := readNow[api.Switch](r, api.SwitchShow, api.SwitchRef{ID: params.Get("id")})
	if err != nil {
		return nil, err
	}
	if s.Ack != nil {
		return nil, api.Errorf(api.Conflict, "%s has acknowledged switch %s already", s.Ack.By, s.ID)
	}
	p := &plan{
		Title: "Acknowledge switch " + s.ID, Button: "Acknowledge", Reason: reasonOptional, Back: link("switch", "id", s.ID),
		Effect: "You confirm that somebody has looked at the cause. " + s.HostGroup + " may then fail over automatically again.",
		words:  []string{"switch", "ack", s.ID},
	}
	return p.sends(api.SwitchAck, "Switch "+s.ID+" is acknowledged.", func(reason string) any { return api.SwitchRef{ID: s.ID, Reason: reason} }), nil
}

// wanted reads the parameter "to" of a hold, and refuses the state that holds already.
func wanted(params url.Values, what string, hold *api.Hold) (on bool, saw string, err error) {
	switch to := params.Get("to"); {
	case to != "on" && to != "off":
		return false, "", api.Errorf(api.BadRequest, "%s can be turned on or off, and not %q", what, to)
	case (to == "on") == (hold != nil):
		return false, "", api.Errorf(api.Conflict, "%s is %s already", what, to)
	case hold != nil: // an outdated page must not end somebody's later hold
		return false, fmt.Sprint(hold.By, hold.Since.UnixNano()), nil
	}
	return true, "", nil
}

func planMaintenance(r *request, params url.Values) (*plan, error) {
	g, err := r.groupNow(params.Get("group"))
	if err != nil {
		return nil, err
	}
	on, saw, err := wanted(params, "the pause of automatic failover of "+g.Name, g.Maintenance)
	if err != nil {
		return nil, err
	}
	p := &plan{Back: link("group", "name", g.Name), words: []string{"group", "maintenance", g.Name, params.Get("to")}, saw: saw}
	notice := "Automatic failover of " + g.Name + " is paused."
	if on {
		p.Title, p.Button, p.Reason = "Pause automatic failover of "+g.Name, "Pause failover", reasonRequired
		p.Effect = "The keepers start no automatic failover of the group until somebody resumes it. An operator can still switch."
	} else {
		p.Title, p.Button, notice = "Resume automatic failover of "+g.Name, "Resume failover", "Automatic failover of "+g.Name+" is resumed."
		p.Effect = fmt.Sprintf("The group's rules for automatic failover hold again. %s paused it: %s", g.Maintenance.By, g.Maintenance.Reason)
	}
	return p.sends(api.GroupMaintenance, notice, func(reason string) any { return api.GroupMaintenanceRequest{HostGroup: g.Name, On: on, Reason: reason} }), nil
}

func planBrake(r *request, params url.Values) (*plan, error) {
	view, err := readNow[api.ClusterViewAnswer](r, api.ClusterView, struct{}{})
	if err != nil {
		return nil, err
	}
	on, saw, err := wanted(params, "the pause of automatic failover", view.Brake)
	if err != nil {
		return nil, err
	}
	p := &plan{Back: home, words: []string{"brake", params.Get("to")}, saw: saw}
	done := "Automatic failover is resumed."
	if on {
		done = "Automatic failover is paused."
		p.Title, p.Button, p.Reason = "Pause automatic failover", "Pause automatic failover", reasonRequired
		p.Effect = "No host group fails over automatically until somebody resumes automatic failover. An operator can still switch."
	} else {
		p.Title, p.Button = "Resume automatic failover", "Resume automatic failover"
		p.Effect = fmt.Sprintf("Every group's rules for automatic failover hold again. %s paused it: %s", view.Brake.By, view.Brake.Reason)
	}
	return p.sends(api.BrakeSet, done, func(reason string) any { return api.BrakeRequest{On: on, Reason: reason} }), nil
}

func planKill(r *request, params url.Values) (*plan, error) {
	id, err := strconv.ParseUint(params.Get("id"), 10, 32)
	if err != nil || id == 0 {
		return nil, api.Errorf(api.BadRequest, "%q is no id of a session", params.Get("id"))
	}
	cluster, proxy := params.Get("cluster"), params.Get("proxy")
	kill := api.ProxySessionKillRequest{Proxy: cluster + "/" + proxy, ID: uint32(id), Query: params.Get("only") == "query"}
	found, err := readNow[api.ProxySessionsAnswer](r, api.ProxySessions, api.ProxySessionsRequest{Proxy: kill.Proxy, ID: kill.ID})
	switch {
	case err != nil:
		return nil, err
	case found.Unanswered != "":
		return nil, api.Errorf(api.NotReady, "proxy %s does not answer: %s", proxy, found.Unanswered)
	case len(found.Sessions) == 0:
		return nil, api.Errorf(api.KeyMissing, "session %d has ended", id)
	}
	s := found.Sessions[0]
	kill.User = s.User
	p := &plan{
		Title: fmt.Sprintf("Kill session %d", id), Button: "Kill the session", Grave: true, Reason: reasonRequired, Back: "queries",
		Effect:  "The proxy closes the connection, and the server rolls back its transaction.",
		Effects: []string{fmt.Sprintf("user %s is connected from %s through proxy %s", s.User, s.Client, proxy)},
		words:   []string{"proxy", "sessions", "kill", params.Get("id"), "--cluster", cluster, "--proxy", proxy},
		saw:     s.User + " " + s.Client,
	}
	if s.Statement != "" {
		p.Effects = append(p.Effects, "the session's state is "+s.State+", and its latest statement is: "+s.Statement)
	}
	notice := fmt.Sprintf("Session %d is killed.", id)
	if kill.Query {
		p.Title, p.Button, p.Effect = fmt.Sprintf("Stop the statement of session %d", id), "Stop the statement", "The statement fails, and the connection stays."
		p.words, p.saw, notice = append(p.words, "--query"), p.saw+" "+s.Digest, fmt.Sprintf("The statement of session %d is stopped.", id)
	}
	p.do = func(ctx context.Context, write Writer, reason string) (outcome, error) {
		var answer api.ProxySessionKillAnswer
		kill.Reason = reason
		err := write(ctx, api.ProxySessionKill, kill, &answer)
		if err == nil && answer.Running != "" {
			err = partOutcome{fmt.Errorf("the session is closed, but the server may still run its statement: %s", answer.Running)}
		}
		return outcome{p.Back, notice}, err
	}
	return p, nil
}

// newestTask returns the zero task if there is none.
func (r *request) newestTask(match api.TaskListRequest) (api.Task, error) {
	match.Limit = 1
	list, err := readNow[api.TaskListAnswer](r, api.TaskList, match)
	if err != nil || len(list.Tasks) == 0 {
		return api.Task{}, err
	}
	return list.Tasks[0], nil
}

func planBackup(r *request, params url.Values) (*plan, error) {
	g, err := r.groupNow(params.Get("group"))
	if err != nil {
		return nil, err
	}
	last, err := r.newestTask(api.TaskListRequest{Kind: api.TaskBackup, HostGroup: g.Name})
	if err != nil {
		return nil, err
	}
	p := &plan{
		Title: "Back up " + g.Name, Button: "Start the backup", Back: link("backups", "group", g.Name),
		Effect: "An agent copies its server to the backup repository, and reads the copy back. The keepers prefer a replica.",
		words:  []string{"backup", "create", g.Name}, saw: last.ID,
	}
	return p.sends(api.BackupCreate, "The backup of "+g.Name+" has started.", func(string) any { return api.BackupCreateRequest{HostGroup: g.Name} }), nil
}

func planCancelClone(r *request, params url.Values) (*plan, error) {
	address := params.Get("address")
	t, err := r.newestTask(api.TaskListRequest{Kind: api.TaskClone, Address: address})
	if err != nil {
		return nil, err
	}
	if t.State != api.TaskRunning || t.Address != address {
		return nil, api.Errorf(api.Conflict, "no clone of %q is running", address)
	}
	p := &plan{
		Title: "Cancel the clone of " + address, Button: "Cancel the clone", Grave: true, Back: "backups",
		Effect: "The copy from " + t.Donor + " stops. A MariaDB server keeps its old data. " +
			"A MySQL server is left without data, unless its agent copies beside the data (--clone-beside).",
		words: []string{"clone", "cancel", address}, saw: t.ID,
	}
	return p.sends(api.CloneCancel, "The clone of "+address+" is cancelled.", func(string) any { return api.CloneCancelRequest{Address: address} }), nil
}
