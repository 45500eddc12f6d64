package sites_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper"
	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

const document = "basic:\n  config_name: shop\n  user: p\n  password: p\nswitch:\n  binlog_wait_time: 2\nhost_groups:\n  - name: orders\n    write: " + db + "\n"

const (
	group  = "orders"
	db     = "db:3306" // at both sites, as with two releases of the chart
	oneWay = 20 * time.Millisecond
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// fleet is real keepers with one scripted agent and proxy.
type fleet struct {
	*keepertest.Group
	t        *testing.T
	id       string
	ca       *trust.Authority
	operator *transport.Client
	far      *transport.Client

	cut    atomic.Bool  // its calls to the other site, and their answers, vanish
	spare  atomic.Int32 // the answer that counts this down to zero is lost
	down   atomic.Bool  // its keepers do not lead
	rival  atomic.Pointer[fleet]
	writes atomic.Bool // its server is writable
	ahead  atomic.Int64

	mu sync.Mutex
	server
	sent [][]byte
}

func start(t *testing.T, id string, keepers int) *fleet {
	f := &fleet{t: t, id: id, ca: must(trust.NewAuthority(""))}
	f.startKeepers(keepers, nil)
	f.must(api.ConfigPush, api.ConfigPushRequest{Content: document}, nil)
	f.daemon(api.Identity{Role: api.RoleAgent, Name: "a", Datasource: db}, db, f.beatAgent)
	f.addProxy("p" + id)
	f.await("the primary opens", f.writes.Load)
	return f
}

func (f *fleet) startKeepers(keepers int, saved *fsm.State) {
	t := f.t
	f.position, f.found = "0-1-9", site.Inspection{Version: "10.11", ServerIDs: []string{"77"}, Position: "0-1-9", State: "0-1-9"}
	f.clients.Events = []string{"shop.nightly"}
	f.far = must(transport.NewClient(transport.ClientConfig{
		Endpoints: []string{"unused:1"}, Hello: api.HelloRequest{Role: api.RoleClient, ID: "site"}, Dial: simnet.DialContext,
		TLS: &tls.Config{InsecureSkipVerify: true},
	}))
	t.Cleanup(func() { f.far.Close() })
	var holders []*trust.Holder
	for i := range keepers {
		holders = append(holders, must(f.ca.Issue(api.Identity{Role: api.RoleKeeper, Name: fmt.Sprint("k", i+1)})))
	}
	f.Group = keepertest.StartFrom(t, saved, holders, func(c *keeper.Config) {
		c.OtherSites, c.Leadership = f, interrupted{c.Leadership, &f.down}
		c.Now = func() time.Time { return time.Now().Add(time.Duration(f.ahead.Load())) }
	})
	f.await("trust begins", func() bool { return f.state().Trust() != nil })
	f.operator = f.ClientAs(must(f.ca.Issue(api.Identity{Role: api.RoleOperator, Name: "dba"})), api.HelloRequest{Role: api.RoleOperator, ID: "dba"})
}

// interrupted lets a test take a keeper's leadership away, as a lost quorum does.
type interrupted struct {
	keeper.Leadership
	down *atomic.Bool
}

func (l interrupted) Leader() api.LeaderHint {
	if l.down.Load() {
		return api.LeaderHint{}
	}
	return l.Leadership.Leader()
}

func (l interrupted) Lead(ctx context.Context, duties func(context.Context, uint64) error) error {
	err := l.Leadership.Lead(ctx, func(ctx context.Context, term uint64) (err error) {
		for ctx.Err() == nil && err == nil {
			leading, stop := context.WithCancel(ctx)
			var running sync.WaitGroup
			running.Go(func() { err = duties(leading, term) })
			for !l.down.Load() && wait.Sleep(ctx, 100*time.Millisecond) {
			}
			stop()
			running.Wait()
			for l.down.Load() && wait.Sleep(ctx, 100*time.Millisecond) {
			}
		}
		return err
	})
	if code, _ := api.CodeOf(err); code == api.NotReady { // the test has stopped this keeper
		return nil
	}
	return err
}

// CallAt is the link to the other site.
func (f *fleet) CallAt(ctx context.Context, address, name string, meta wire.Meta, body []byte) (*wire.Response, error) {
	f.set(func() { f.sent = append(f.sent, body) })
	if wait.Sleep(ctx, oneWay) && !f.cut.Load() {
		answer, err := f.far.CallAt(ctx, address, name, meta, body)
		if wait.Sleep(ctx, oneWay) && !f.cut.Load() && f.spare.Add(-1) != 0 {
			return answer, err
		}
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func (f *fleet) daemon(id api.Identity, address string, beat func(context.Context, *transport.Client, uint64)) {
	holder := must(f.ca.Issue(id))
	cfg := transport.ClientConfig{
		Hello: api.HelloRequest{Role: id.Role, ID: id.Name, Cluster: id.Cluster, Address: address, Incarnation: "1"},
		Dial:  simnet.DialContext, TLS: holder.ClientTLS(), BackoffMin: 300 * time.Millisecond,
		Handler: func(ctx context.Context, req *wire.Request) (*wire.Response, error) {
			wait.Sleep(ctx, 10*time.Millisecond)
			answer, err := f.obey(req)
			return &wire.Response{Data: must(json.Marshal(answer))}, err
		},
	}
	for _, m := range f.Members {
		cfg.Endpoints = append(cfg.Endpoints, m.Address)
	}
	client, ctx := must(transport.NewClient(cfg)), f.t.Context()
	var running sync.WaitGroup
	running.Go(func() { _ = client.Run(ctx) }) // ends with the test
	running.Go(func() {
		for seq := uint64(1); wait.Sleep(ctx, 300*time.Millisecond); seq++ {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			beat(ctx, client, seq)
			cancel()
		}
	})
	f.t.Cleanup(func() { running.Wait(); client.Close() })
}

func (f *fleet) set(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *fleet) now() (s server) {
	f.set(func() { s = f.server })
	return s
}

func (f *fleet) state() (newest *fsm.State) {
	for _, m := range f.Members {
		if s := m.Node.State(); newest == nil || s.Index() > newest.Index() {
			newest = s
		}
	}
	return newest
}

func (f *fleet) record() fsm.Site { return f.state().Group(group).Site }

func (f *fleet) view() api.Site {
	var list api.GroupListAnswer
	f.must(api.GroupList, api.GroupListRequest{}, &list)
	if list.Groups[0].Site == nil {
		return api.Site{}
	}
	return *list.Groups[0].Site
}

func (f *fleet) await(what string, ok func() bool) {
	f.t.Helper()
	for began := time.Now(); !ok(); time.Sleep(2*time.Millisecond + time.Since(began)/500) { // simulated
		if time.Since(began) > 2*time.Minute {
			f.t.Fatalf("site %s: waited in vain until %s: %+v\n%+v", f.id, what, f.view(), f.record())
		}
	}
}

func (f *fleet) must(name string, body, answer any) {
	f.t.Helper()
	if err := rpc.Call(keepertest.Within(f.t), f.operator.Query, name, nil, body, answer); err != nil {
		f.t.Fatalf("site %s: %v", f.id, err)
	}
}

func (f *fleet) plan(name string, body any) (plan site.Plan) {
	f.t.Helper()
	f.must(name, body, &plan)
	return plan
}

// refuses wants an error with that text, and an unchanged record.
func (f *fleet) refuses(text, name string, body any) {
	f.t.Helper()
	before := f.record()
	err := rpc.Call(keepertest.Within(f.t), f.operator.Query, name, nil, body, nil)
	if err == nil || !strings.Contains(err.Error(), text) || f.record() != before {
		f.t.Fatalf("site %s: %s gave %v, want %q; the record was\n%+v, and is\n%+v", f.id, name, err, text, before, f.record())
	}
}

func (f *fleet) invite() site.FollowRequest {
	f.t.Helper()
	follow := site.FollowRequest{HostGroup: group, Apply: true}
	f.must(api.SecretCreate, api.Secret{Name: site.PasswordSecret(group), Cluster: "shop", Value: "password of " + f.id}, nil)
	f.must(api.SiteInvite, site.InviteRequest{HostGroup: group}, &follow.Invitation)
	return follow
}

var (
	promote     = site.PromoteRequest{HostGroup: group, Apply: true}
	promoteLost = site.PromoteRequest{HostGroup: group, Apply: true, SourceLost: true}
	followAgain = site.FollowRequest{HostGroup: group, Apply: true}
	forget      = site.ForgetRequest{HostGroup: group, Apply: true}
)

// pair returns a main site and its standby. The test fails if one opens while the other is writable.
func pair(t *testing.T, keepersA, keepersB int) (a, b *fleet) {
	t.Helper()
	a, b = start(t, "1", keepersA), start(t, "2", keepersB)
	b.plan(api.SiteFollow, a.invite())
	settled(a, b)
	a.rival.Store(b)
	b.rival.Store(a)
	return a, b
}

func settled(main, standby *fleet) {
	main.t.Helper()
	main.await("it is the main site", func() bool {
		m, s := main.state().Group(group), standby.state().Group(group)
		idle := m.OpenSwitch+s.OpenSwitch == "" && !s.Site.Yielded && !s.Site.Moves() && m.Site.Move.ID == 0
		return idle && main.writes.Load() && standby.now().receives() && m.Site.Epoch == s.Site.Epoch
	})
}

func sever(cut bool, fleets ...*fleet) {
	for _, f := range fleets {
		f.cut.Store(cut)
	}
}

func mentions(t *testing.T, lines []string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, text) }) {
			t.Errorf("%q is not in %q", text, lines)
		}
	}
}
