package roster_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/cluster/keeper"
	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// files are the results of `zeroctl trust init`.
type files struct {
	keeper, proxy, agent *trust.Join
	ann                  *trust.Holder
}

func newFiles() files {
	f := must(trust.Init("", "ann"))
	return files{must(trust.ParseJoin(f.Keeper)), must(trust.ParseJoin(f.Proxy)), must(trust.ParseJoin(f.Agent)), must(trust.Parse(f.Operator))}
}

// give does what the i-th keeper does with its join file.
func (f files) give(h *trust.Holder, i int, mode api.TrustMode) *trust.Holder {
	h.SetFounding(f.keeper)
	must(0, h.Certify(f.keeper.Authority(), api.Identity{Role: api.RoleKeeper, Name: fmt.Sprint("k", i+1)}, mode))
	return h
}

type rig struct {
	*keepertest.Group
	files
	t     *testing.T
	op    *transport.Client // ann
	ahead atomic.Int64      // of the keepers' clock
}

func start(t *testing.T, f files, holders ...*trust.Holder) *rig {
	r := &rig{t: t, files: f}
	r.Group = keepertest.StartTrusted(t, holders, func(c *keeper.Config) {
		c.Now = func() time.Time { return time.Now().Add(time.Duration(r.ahead.Load())) }
	})
	r.op = r.ClientAs(f.ann, api.HelloRequest{Role: api.RoleOperator, ID: "ann"})
	return r
}

// closed starts one keeper with a join file and an empty directory.
func closed(t *testing.T, f files) *rig {
	r := start(t, f, f.give(trust.New(), 0, api.TrustClosed))
	r.reaches(api.TrustClosed)
	return r
}

func (r *rig) reaches(mode api.TrustMode) {
	r.t.Helper()
	keepertest.Eventually(r.t, "the mode "+string(mode), func() bool {
		row := r.State().Trust()
		return row != nil && row.Mode == string(mode)
	})
}

func (r *rig) call(c *transport.Client, name string, body, answer any) error {
	return rpc.Call(keepertest.Within(r.t), c.Query, name, nil, body, answer)
}

// ask sends a request of ann that must succeed.
func (r *rig) ask(name string, body, answer any) {
	r.t.Helper()
	if err := r.call(r.op, name, body, answer); err != nil {
		r.t.Fatalf("%s: %v", name, err)
	}
}

// refused wants a code, and a text in the message.
func (r *rig) refused(err error, code api.Code, text string) {
	r.t.Helper()
	if got, msg := api.CodeOf(err); got != code || !strings.Contains(msg, text) {
		r.t.Errorf("code %d (%s), want %d with %q", got, msg, code, text)
	}
}

func (r *rig) apply(c fsm.Command) {
	r.t.Helper()
	if result, err := r.Leader().Node.Propose(keepertest.Within(r.t), fsm.Header{}, c); err != nil || result.Code != 0 {
		r.t.Fatalf("%T: %+v, %v", c, result, err)
	}
}

func (r *rig) token(req api.TokenRequest) *trust.Join {
	r.t.Helper()
	var answer api.TokenAnswer
	r.ask(api.TrustToken, req, &answer)
	return must(trust.ParseJoin([]byte(answer.Token)))
}

// finds waits until the findings about trust are exactly these kinds.
func (r *rig) finds(kinds ...string) {
	r.t.Helper()
	keepertest.Eventually(r.t, fmt.Sprint("the findings ", kinds), func() bool {
		var view api.ClusterViewAnswer
		r.Must(api.ClusterView, struct{}{}, &view)
		var found []string
		for _, f := range view.Findings {
			if strings.HasPrefix(f.Kind, "trust-") {
				found = append(found, f.Kind)
			}
		}
		return slices.Equal(found, kinds)
	})
}

// daemon is a proxy or an agent, as far as trust goes.
type daemon struct {
	*trust.Holder
	claim api.Identity
}

func proxy(name string) daemon {
	return daemon{trust.New(), api.Identity{Role: api.RoleProxy, Name: name, Cluster: "shop"}}
}

func agent(name, datasource string) daemon {
	return daemon{trust.New(), api.Identity{Role: api.RoleAgent, Name: name, Datasource: datasource}}
}

func (d daemon) hello() api.HelloRequest {
	hello := api.HelloRequest{Role: d.claim.Role, ID: d.claim.Name, Cluster: d.claim.Cluster, Address: "p:1", Incarnation: "i"}
	if d.claim.Role == api.RoleAgent {
		hello.Address = d.claim.Datasource
	}
	return hello
}

func (d daemon) key() string {
	id, _ := d.Identity()
	return id.Key
}

// request asks for a certificate, and does not install it.
func (r *rig) request(d daemon, join *trust.Join) (answer api.EnrolAnswer, err error) {
	body := api.EnrolRequest{Secret: join.Secret(), Request: must(d.Request()), Claim: d.claim}
	return answer, r.call(r.Stranger(join, d.hello()), api.TrustEnrol, body, &answer)
}

func (r *rig) enrol(d daemon, join *trust.Join) daemon {
	r.t.Helper()
	answer, err := r.request(d, join)
	if err == nil {
		err = d.Install(answer.Certificate, answer.Roster)
	}
	if err != nil {
		r.t.Fatalf("enrol %s: %v", d.claim.Name, err)
	}
	return d
}

// follow runs a daemon's TrustSync until the test ends, or the keepers refuse the daemon.
func (r *rig) follow(d daemon) {
	client := r.ClientAs(d.Holder, d.hello())
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	r.t.Cleanup(func() { cancel(); running.Wait() })
	running.Go(func() {
		for ctx.Err() == nil && d.Check(api.Identity{Key: d.key()}) == nil {
			var answer api.SyncAnswer
			if rpc.Call(ctx, client.Query, api.TrustSync, nil, api.SyncRequest{Holds: d.Roster()}, &answer) == nil && answer.Roster != nil {
				must(0, d.SetRoster(*answer.Roster))
			}
		}
	})
	keepertest.Eventually(r.t, d.claim.Name+" is linked", func() bool {
		c := r.State().Credential(d.key())
		return c != nil && c.Linked
	})
}

// greet says Hello on a new connection to the leader.
func (r *rig) greet(holder *trust.Holder, hello api.HelloRequest) error {
	_, err := r.ClientAs(holder, hello).Try(keepertest.Within(r.t), r.Leader().Address)
	return err
}
