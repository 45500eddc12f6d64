package console

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// fleetOf is a healthy fleet with three servers in each group.
func fleetOf(groups int) api.ClusterViewAnswer {
	v := api.ClusterViewAnswer{ClusterID: "5f3c9a1e"}
	for i := range 3 {
		v.Members = append(v.Members, api.Member{ID: fmt.Sprint(i), Name: fmt.Sprint("k", i+1), Address: fmt.Sprintf("10.0.0.%d:7001", i+1), Version: "1.4.0", Leader: i == 0})
		v.Proxies = append(v.Proxies, api.Proxy{
			ID: fmt.Sprint("p", i+1), Cluster: "prod", Address: fmt.Sprintf("10.0.0.%d:4306", i+11), Status: api.StatusUp, Connected: true, ConfVersion: "3.0.0",
		})
	}
	v.Leader = v.Members[0]
	names := strings.Fields("orders billing catalog sessions search users")
	for i := range groups {
		g := api.Group{Name: names[i%len(names)], Cluster: "prod", Policy: api.PolicyLossless, Stamp: api.Stamp{Generation: 2}, LagMS: new(int64(0)), ArchiveAgeMS: new(int64(4000))}
		if i >= len(names) {
			g.Name += fmt.Sprintf("-%03d", i)
		}
		for j := range 3 {
			d := api.GroupMember{Index: j, Address: fmt.Sprintf("10.1.%d.%d:3306", i, j+1), Agent: api.StatusUp}
			if j > 0 {
				d.ReadOnly, d.Replica, d.LagMS = true, api.ReplicaMember, new(int64(0))
			}
			g.Datasources = append(g.Datasources, d)
			v.Agents = append(v.Agents, api.Agent{
				ID: fmt.Sprint("db", 3*i+j+1), Address: d.Address, Zone: "fra-" + "abc"[j:j+1], Connected: true, AgeMS: 120, Position: "0-1-8841207",
				MySQL: api.MySQLStatus{Status: 1, Connected: 212 / (1 + 9*j)}, SystemInfo: api.SystemInfo{LoadAvg: api.LoadAvg{Avg1Min: 1.4}},
			})
		}
		g.Primary = g.Datasources[0].Address
		v.Groups = append(v.Groups, g)
	}
	v.Groups[0].LastSwitch = "orders-2"
	return v
}

// spoil gives the fleet a bad night: the first group loses a replica, and the second is in maintenance.
func (f *fake) spoil() {
	orders, billing := &f.view.Groups[0], &f.view.Groups[1]
	lost := orders.Datasources[2].Address
	f.view.Agents[2].MySQL.Status, orders.Datasources[2].LagMS = 0, nil
	orders.Datasources[1].LagMS, orders.LagMS = new(int64(42000)), new(int64(42000))
	orders.Datasources[1].Differences = []api.Difference{{Name: "time_zone", Primary: "UTC", Candidate: "SYSTEM", Effect: "times shift", Refuses: true}}
	billing.Maintenance = &api.Hold{By: "anna", Reason: "new disks", Since: f.now}
	f.view.Proxies[2].Status, f.view.Proxies[2].Connected = api.StatusLost, false
	f.refusals = []string{"the agent of the semi-sync replica " + lost + " is silent: bring it back, or run `zeroctl group drop-replica`"}
	in := func(g *api.Group, found api.Finding) api.Finding { found.Group = g.Name; return found }
	f.view.Findings = []api.Finding{
		in(orders, finding.ServerDown.About(lost, "the server at %s is down", lost).With(finding.Shell(lost, "systemctl", "start", "mariadb"))),
		in(billing, finding.Maintenance.About("billing", "host group billing is in maintenance: new disks").With(finding.Zeroctl("group", "maintenance", "billing", "off"))),
	}
}

var passed = []api.Check{
	{Rule: "candidate replicates", OK: true, Input: "IO and SQL threads run"}, {Rule: "lag", OK: true, Input: "0 s, safe_lag is 10 s"},
	{Rule: "GTID domains", OK: true, Input: "0 on both"},
}

func dryRunOf(g api.Group, q question, refusals []string) api.SwitchDryRunAnswer {
	found := api.SwitchDryRunAnswer{HostGroup: g.Name, From: g.Primary, To: g.Datasources[max(q.ToIndex, 1)].Address, Would: true, Checks: passed}
	if q.Kind == api.KindFailover {
		found.Candidates = []api.SwitchCandidate{{Address: found.To, Chosen: true, Received: "0-1-8841207", Applied: "0-1-8841207"}}
	}
	if len(refusals) > 0 {
		found.Would, found.Error = false, "the candidate is 42 s behind"
		found.Checks = append([]api.Check{{Rule: "catching up", Input: "42 s", Detail: "safe_lag is 10 s"}}, passed...)
	}
	return found
}

// switchesAt are a planned switch, an automatic failover, and a switch that is under way.
func switchesAt(now time.Time) []api.Switch {
	steps := func(at time.Time, states string, took ...float64) (list []api.SwitchStep) {
		for i, state := range strings.Fields(states) {
			list = append(list, api.SwitchStep{State: state, Time: at, TookMS: took[i], Note: "a note on " + state})
			at = at.Add(time.Duration(took[i] * float64(time.Millisecond)))
		}
		return list
	}
	const all = "requested preflight voting stopping fencing catching-up promoting switching recovering repointing done"
	planned := api.Switch{
		ID: "orders-2", HostGroup: "orders", Kind: api.KindPlanned, From: "10.1.0.2:3306", To: "10.1.0.1:3306", Reason: "kernel update", RequestedBy: "anna",
		State: "done", Steps: steps(now.Add(-time.Hour), all, 2, 14, 1, 9, 6, 3, 12, 3, 4, 38, 0), Checks: passed, VoteRule: "skipped: operator",
		Position: &api.Binlog{}, BlackoutMS: 37, TotalMS: 92, Hooks: []api.SwitchHook{{Hook: "pager", Event: "switch/done", OK: true, TookMS: 48}},
	}
	failover := planned
	failover.ID, failover.Kind, failover.RequestedBy, failover.Reason, failover.Position = "orders-1", api.KindFailover, "zero", "the primary is gone", nil
	failover.VoteRule, failover.AckPending = "2 of 3", &api.PendingAck{Switch: "orders-1", Until: now}
	failover.Votes = []api.SwitchVote{{Proxy: "p1", ProxyVote: api.ProxyVote{Vote: true, Failures: 3, Error: "connection refused"}}, {Proxy: "p3", NoAnswer: "it is lost"}}
	failover.Replicas = []api.SwitchReplica{{Address: planned.To, Stopped: true, Received: "0-1-8841207"}}
	open := api.Switch{
		ID: "users-1", HostGroup: "users", Kind: api.KindPlanned, From: "10.1.5.1:3306", To: "10.1.5.2:3306", Reason: "drill", RequestedBy: "anna",
		State: "stopping", Open: true, Steps: steps(now.Add(-time.Second), "requested preflight voting stopping", 2, 14, 1, 0),
	}
	return []api.Switch{planned, failover, open}
}

const firstConfig = `basic:
  config_name: prod
host_groups:
  - name: orders
    user: zero_probe
    password: ${file:/etc/zero/probe}
    write: 10.1.0.1:3306,10.1.0.2:3306,10.1.0.3:3306
users:
  - name: shop
    password: ${file:/etc/zero/shop}
    host_group: orders
`

const liveConfig = firstConfig + `  - name: reports
    password: ${file:/etc/zero/reports}
    host_group: orders
`

func configsAt(now time.Time) []api.ConfigShowAnswer {
	return []api.ConfigShowAnswer{
		{
			ConfigInfo: api.ConfigInfo{Cluster: "prod", ConfigID: "3.0.0", Live: true, Time: now.Add(-time.Hour), Author: "anna", Comment: "a user for reports", Size: len(liveConfig)},
			Content:    liveConfig, Proxies: []api.ProxyAck{{ID: "p1", Applied: true}, {ID: "p2", Applied: true}},
		},
		{ConfigInfo: api.ConfigInfo{Cluster: "prod", ConfigID: "2.0.0", Time: now.Add(-72 * time.Hour), Author: "anna", Size: len(firstConfig)}, Content: firstConfig},
	}
}

var digests = []api.QueryDigest{
	{ID: "a1", HostGroup: "orders", Text: "SELECT id, total FROM orders WHERE customer = ? ORDER BY created DESC LIMIT ?", User: "shop",
		QueryFigures: api.QueryFigures{Calls: 8412, Rows: 91200, TotalUS: 9200000, MaxUS: 48000}},
	{ID: "b2", HostGroup: "orders", Text: "UPDATE stock SET count = count - ? WHERE item = ?", User: "shop",
		QueryFigures: api.QueryFigures{Calls: 1200, Errors: 4, Affected: 1196, TotalUS: 3100000, MaxUS: 210000}},
	{ID: "c3", HostGroup: "billing", Text: "COMMIT", User: "shop", QueryFigures: api.QueryFigures{Calls: 9000, TotalUS: 800000, MaxUS: 9000}},
}

var clientSessions = []Session{
	{"prod", "p1", api.ClientSession{ID: 1893452811, User: "reports", Client: "10.2.0.7:51234", HostGroup: "orders", State: "running", ForMS: 93000,
		Server: "10.1.0.1:3306", Thread: 42,
		Digest: "d4", Statement: "SELECT customer, SUM(total) FROM orders GROUP BY customer"}},
	{"prod", "p2", api.ClientSession{ID: 1893452990, User: "shop", Client: "10.2.0.3:40112", HostGroup: "billing", State: "idle", ForMS: 14, Statement: "COMMIT"}},
}

func tasksAt(now time.Time) []api.Task {
	at := now.Add(-time.Hour).UnixMilli()
	return []api.Task{
		{HostGroup: "orders", Address: "10.1.0.3:3306", By: "zero", StartedMS: at, TaskReport: api.TaskReport{
			ID: "c1", Kind: api.TaskClone, State: api.TaskRunning, Phase: "copying", Donor: "10.1.0.2:3306", Bytes: 31 << 30, Total: 80 << 30, Rate: 210 << 20, LeftMS: 240000}},
		{HostGroup: "orders", Address: "10.1.0.2:3306", By: "anna", StartedMS: at, TaskReport: api.TaskReport{ID: "b2", Kind: api.TaskBackup, State: api.TaskDone, Bytes: 80 << 30}},
		{HostGroup: "billing", Address: "10.1.1.2:3306", By: "zero", StartedMS: at, TaskReport: api.TaskReport{ID: "b1", Kind: api.TaskBackup, State: api.TaskFailed, Error: "the disk is full"}},
	}
}

// archiveAt is a week of daily backups. That of billing has a gap, and its drill has failed.
func archiveAt(now time.Time, group string) Archive {
	a := Archive{Stored: 140 << 30, Problems: []string{}, Drill: &Drill{Server: "10.1.0.2:3306", Ended: now.Add(-5 * time.Hour), Point: now.Add(-6 * time.Hour)}}
	for day := 7; day > 0; day-- {
		b := Backup{ID: fmt.Sprint("full-", day), Server: "10.1.0.2:3306", Stored: 18 << 30, From: now.AddDate(0, 0, -day), To: now.Add(-4 * time.Second)}
		if group == "billing" && day > 3 {
			b.To = now.Add(-90 * time.Hour)
		}
		a.Backups = append(a.Backups, b)
	}
	if group == "billing" {
		a.Problems, a.Drill.Error = []string{"the binary logs have a gap after 0-1-5120"}, "a segment is missing"
	}
	return a
}

// historyAt has numbers for item 1, and a text for any other.
func historyAt(now time.Time, item uint64) (h api.HistoryReadAnswer) {
	for i := 60; i > 0; i-- {
		v := api.HistoryValue{Item: item, Clock: now.Unix() - int64(60*i), Value: fmt.Sprintf("%.2f", 1.5+math.Sin(float64(i)/5))}
		if item != 1 {
			v.Value = "Linux db1"
		}
		h.Values = append(h.Values, v)
	}
	return h
}

// listsAt are the answers that depend on no question.
func listsAt(now time.Time) map[string]any {
	then := now.Add(-3 * time.Hour)
	return map[string]any{
		api.TunnelNodeList: api.NodeListAnswer{Nodes: []*api.Node{
			{NodeRecord: api.NodeRecord{NodeRef: api.NodeRef{NodeID: "p1"}, ServiceAddr: "10.0.0.11:4885"}, Status: api.NodeOnline, Clients: 1},
			{NodeRecord: api.NodeRecord{NodeRef: api.NodeRef{NodeID: "p3"}, ServiceAddr: "10.0.0.13:4885"}, Status: api.NodeLost},
		}},
		api.TunnelClientList: api.TunnelClientListAnswer{Clients: []*api.TunnelClient{
			{ClientID: "c1", TunnelID: "t-81f2", Name: "warehouse", Since: then, Login: &api.Login{NodeID: "p1", RemoteAddr: "192.0.2.7:50112", Version: "1.4.0"}},
			{ClientID: "c2", TunnelID: "t-07ab", Name: "laptop", Since: then, Ended: api.EndedClosed},
		}},
		api.TransferList: api.TransferListAnswer{Transfers: []api.TransferView{
			{By: "anna", TargetNodeID: "p1", Transfer: api.Transfer{TargetClientID: "c1", TransferSpec: api.TransferSpec{
				ID: "stock", Kind: api.TransferHTTP, ListenAddr: "stock.example.com", TargetAddr: "127.0.0.1:8080"}}},
			{By: "anna", TargetNodeID: "p1", Transfer: api.Transfer{TargetClientID: "c1", TransferSpec: api.TransferSpec{
				ID: "ssh", Kind: api.TransferTCP, ListenClientID: "c2", ListenAddr: "127.0.0.1:2222", TargetAddr: "127.0.0.1:22"}}},
			{By: "anna", TargetNodeID: "p1", Transfer: api.Transfer{TargetClientID: "c1", TransferSpec: api.TransferSpec{
				ID: "git", Kind: api.TransferTCP, ListenAddr: ":2200", TargetAddr: "127.0.0.1:22", AllowFrom: "192.0.2.0/24"}}},
		}},
		api.ListenerList: api.ListenerListAnswer{Listeners: map[string][]api.Listener{
			"ssh": {{Status: api.ListenerOffline}},
			"git": {{NodeID: "p1", Status: api.ListenerOpen, Address: "[::]:2200"}, {NodeID: "p2", Status: api.ListenerFailed, Error: "address already in use"}},
		}},
		api.ServiceList: api.ServiceListAnswer{Services: []*api.Service{{
			ServiceSpec: api.ServiceSpec{Name: "cache", Hosts: []api.ServiceHost{{Field: api.DefaultField, Host: "10.3.0.1", Service: "6379"}}},
			Tokens:      []api.ServiceToken{{ID: "1"}},
		}}},
		api.MonitorList: api.MonitorListAnswer{
			Hosts: []api.MonitorHostView{
				{MonitorHost: api.MonitorHost{Name: "db1", Address: "10.1.0.1", Proxy: "fra"}, Items: 2, Availability: "available", Since: then},
				{MonitorHost: api.MonitorHost{Name: "db3", Address: "10.1.0.3", Proxy: "fra"}, Availability: "unavailable", Error: "connection refused", Since: then},
			},
			Proxies: []api.MonitorProxyView{{MonitorProxy: api.MonitorProxy{Name: "fra"}, Hosts: 2, Contact: api.MonitorContact{Seen: now, Version: "6.0.14"}}},
			Items:   []api.MonitorItem{{ID: 1, Host: "db1", Key: "system.cpu.load", ValueType: "float", DelayS: 60}, {ID: 2, Host: "db1", Key: "system.uname", ValueType: "char"}},
		},
		api.TrustStatus: api.TrustStatusAnswer{
			TrustSummary: api.TrustSummary{Mode: api.TrustMixed}, Authorities: []string{"5be1c0ffee5be1c0ffee"},
			Identities: []api.Enrolment{
				{Identity: api.Identity{Role: api.RoleOperator, Name: "old-ci"}, Revoked: then},
				{Identity: api.Identity{Role: api.RoleAgent, Name: "db1", Datasource: "10.1.0.1:3306"}, Expires: now.Add(time.Hour)},
				{Identity: api.Identity{Role: api.RoleViewer, Name: "wall"}, Expires: then},
			},
			Tokens:  []api.PendingToken{{Role: api.RoleProxy, Expires: now}},
			Keepers: []api.KeeperTrust{{Name: "k1", Signs: true}, {Name: "k2", Error: "connection refused"}},
			Plain:   api.PlainRule{Zabbix: true, Sections: []api.PlainSections{{From: "10.2.0.0/16", Prefixes: []string{"app/"}}}},
			Obstacles: api.CloseObstacles{
				Unenrolled: []api.Identity{{Role: api.RoleProxy, Name: "p3"}}, Callers: []api.PlainCaller{{From: "10.0.0.9", Last: then}}, Silent: []string{"k2"},
			},
		},
		api.LockList: api.Locks{Holders: []api.LockHolder{{
			Thread: 41, User: "dba", Client: "10.2.0.9:40100", State: api.HolderIdle, Lock: api.LockMetadata, Object: "shop.<b>stock",
			Waiting: 1, Waiters: []uint64{42}, Server: "10.1.0.1:3306", HostGroup: "orders",
		}}},
		api.WorkList: api.WorkListAnswer{Restarts: []api.RollingRestart{{
			HostGroup: "orders", By: "anna", State: api.TaskRunning, Step: "rejoining", Left: []string{"10.1.0.2:3306"}, Waits: "10.1.0.2:3306 is catching up",
		}}},
		api.SettingsShow: api.SettingsAnswer{Values: map[string]string{"back_log": "900"}, Servers: []api.ServerSettings{
			{Address: "10.1.0.1:3306", SettingsReport: api.SettingsReport{
				Done: true, Running: map[string]string{"back_log": "80"}, Pending: map[string]string{"back_log": "900"}, Own: map[string]string{"other": "not the group's"},
			}},
			{Address: "10.1.0.2:3306", Away: "its agent is silent"},
		}},
		api.EventList: api.EventListAnswer{Started: true, Events: []api.Event{
			{Cursor: "1-1", Time: then, Role: "operator", Name: "anna", Proved: true, From: "10.0.0.9:40112", Request: api.SwitchStart,
				Subject: "hostGroup=orders toIndex=0", Outcome: "started", Detail: "kernel update", Count: 1},
			{Cursor: "1-2", Time: then, Role: "zero", Proved: true, Request: "SwitchEnd", Subject: "id=orders-2", Outcome: "done", Count: 1},
			{Cursor: "1-3", Time: now, Role: "viewer", Name: "wall", Request: api.BrakeSet, Outcome: "refused", Count: 3},
		}},
	}
}
