package sites_test

import (
	"context"
	"encoding/json"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/wire"
)

// server is the state of the scripted agent and its server.
type server struct {
	recalls  string // the host group
	role     api.SiteRole
	stamp    api.Stamp
	open     bool
	source   site.Source
	position string
	lagMS    int64
	old      bool
	diverged bool
	clients  api.ClientView
	woken    []string // the events of the last grant

	found     site.Inspection
	extra     string
	unapplied string
	failing   string // the order that fails
	deaf      bool   // to grants
}

func (s server) follows() bool  { return s.open && s.role.Role == api.SiteStandby }
func (s server) receives() bool { return s.follows() && s.source.Digest() != "" }

// become needs the lock.
func (f *fleet) become(stamp api.Stamp, role api.SiteRole, open bool) {
	if stamp.Compare(f.stamp) < 0 {
		return
	}
	f.stamp, f.role, f.open = stamp, role, open
	writes := open && role.Writes()
	if was, rival := f.writes.Swap(writes), f.rival.Load(); writes && !was && rival != nil && rival.writes.Load() {
		f.t.Errorf("site %s opens while site %s is writable", f.id, rival.id)
	}
}

func (f *fleet) beatAgent(ctx context.Context, c *transport.Client, seq uint64) {
	s := f.now()
	beat := api.AgentHeartbeatRequest{
		Address: db, Seq: seq, Incarnation: "1", ServerID: f.id, ReadOnly: !f.writes.Load(), Role: "primary", Position: s.position, Applied: s.position,
		MySQL: api.MySQLStatus{Status: 1}, KnowsRewind: true, KnowsApart: true, Clients: &s.clients,
		Tasks: api.AgentTasks{CanClone: true}, HostGroup: s.recalls,
	}
	if !s.old {
		beat.Site = &api.SiteReport{
			SiteRole: s.role, Source: s.source.Digest(), Following: s.follows(), Receiving: s.receives(), Diverged: s.diverged,
			Seen: &api.SourceSighting{Position: s.found.Position, LagMS: s.lagMS},
		}
	}
	var answer api.HeartbeatAnswer
	if rpc.Call(ctx, c.Call, api.AgentHeartbeat, nil, beat, &answer) != nil || s.deaf {
		return
	}
	for _, g := range answer.Grants {
		f.set(func() { f.become(g.Stamp, g.Site, g.Open) })
		f.set(func() { f.woken = g.Events })
	}
}

func (f *fleet) addProxy(name string) {
	var answer api.HeartbeatAnswer
	f.daemon(api.Identity{Role: api.RoleProxy, Name: name, Cluster: "shop"}, name+":6033", func(ctx context.Context, c *transport.Client, seq uint64) {
		if answer.Status == "" && rpc.Call(ctx, c.Call, api.ProxyRegister, nil, api.ProxyRegisterRequest{}, nil) != nil {
			return
		}
		_ = rpc.Call(ctx, c.Call, api.ProxyHeartbeat, nil, api.ProxyHeartbeatRequest{ // the next one follows
			ClusterName: "shop", Address: name + ":6033", Status: api.StatusUp, ConfVersion: answer.ConfVersion, Seq: seq, Incarnation: "1",
			KnowsSites: true, KnowsRewind: true, Certificate: name + "\n",
		}, &answer)
	})
	f.await(name+" is up", func() bool { p := f.state().Proxy("shop", name); return p != nil && p.Status == fsm.StatusUp })
}

func bodyOf[T any](req *wire.Request) (body T) {
	must(0, json.Unmarshal(req.Body, &body))
	return body
}

func (f *fleet) obey(req *wire.Request) (any, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	stamp, _ := api.ParseStamp(req.Meta.Get(api.MetaStamp)) // a read has none
	switch req.Name {
	case f.failing, api.SiteStageCopy:
		return nil, api.Errorf(api.BadRequest, "the disk is full")
	case api.SiteSetSource:
		f.source = bodyOf[site.SourceOrder](req).Source
	case api.SiteInspectSource:
		if f.found.Version == "" {
			return nil, api.Errorf(api.NotReady, "no route to host")
		}
		return f.found, nil
	case api.SiteSaveExtra:
		return site.Extra{Done: true, GTIDs: f.extra, File: "/extra.sql"}, nil
	case api.ProxyVoteFetch:
		return api.ProxyVote{Vote: true, HostGroup: group, TargetReachable: true}, nil
	case api.FenceDatasource:
		f.become(stamp, f.role, false)
	case api.PromoteDatasource:
		f.become(stamp, bodyOf[api.PromoteDatasourceRequest](req).Site, true)
	case api.RestoreDatasource:
		f.become(stamp, f.role, true)
	}
	state := api.AgentState{
		Address: db, Incarnation: "1", ServerID: f.id, Alive: true, Stamp: stamp, ReadOnly: !f.writes.Load(), Following: f.follows(), Applied: f.position,
		Binlog: &api.Binlog{File: "bin.1", Position: 4, GTIDBinlogPos: f.position, GTIDBinlogState: f.position},
	}
	switch req.Name {
	case api.FenceDatasource:
		state.Error = f.unapplied
	case api.BinlogFetch:
		return state.Binlog, nil
	case api.StateFetch:
		state.Binlog = nil // as from a real agent
	case api.PreflightDatasource:
		return api.PreflightAnswer{State: state, Checks: []api.Check{{Rule: "log_bin", OK: true}}}, nil
	}
	return state, nil
}
