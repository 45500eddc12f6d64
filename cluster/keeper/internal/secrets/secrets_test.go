package secrets_test

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper"
	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

type rig struct {
	*keepertest.Group
	t      *testing.T
	ca     *trust.Authority
	holder *trust.Holder
	ahead  atomic.Int64 // of the keeper's clock
}

func start(t *testing.T) *rig {
	r := &rig{t: t, ca: must(trust.NewAuthority(""))}
	r.holder = must(r.ca.Issue(api.Identity{Role: api.RoleKeeper, Name: "k1"}))
	r.Group = keepertest.StartTrusted(t, []*trust.Holder{r.holder}, func(c *keeper.Config) {
		c.Now = func() time.Time { return time.Now().Add(time.Duration(r.ahead.Load())) }
	})
	keepertest.Eventually(t, "trust begins", func() bool { return r.State().Trust() != nil })
	return r
}

// as returns a function that sends a request with that identity, wants a code, and returns the secret in the answer.
func (r *rig) as(id api.Identity) func(want api.Code, request string, body any) string {
	id.Name = "x"
	client := r.ClientAs(must(r.ca.Issue(id)), api.HelloRequest{Role: id.Role, ID: id.Name, Cluster: id.Cluster, Address: "a:1", Incarnation: "i"})
	return func(want api.Code, request string, body any) string {
		r.t.Helper()
		var answer api.Secret
		var into any
		if request != api.SecretDelete {
			into = &answer
		}
		if code, msg := api.CodeOf(rpc.Call(keepertest.Within(r.t), client.Query, request, nil, body, into)); code != want {
			r.t.Errorf("%s of a %s: code %d (%s), want %d", request, id.Role, code, msg, want)
		}
		return answer.Value
	}
}

func TestWhoReadsASecret(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := start(t)
		operator, proxy := r.as(api.Identity{Role: api.RoleOperator}), r.as(api.Identity{Role: api.RoleProxy, Cluster: "shop"})
		app := api.SecretRequest{Name: "app"}
		value := operator(api.OK, api.SecretCreate, api.Secret{Name: "app", Cluster: "shop"})
		again := operator(api.OK, api.SecretCreate, api.Secret{Name: "app", Cluster: "blog", Value: "other"})
		if read := proxy(api.OK, api.SecretGet, app); len(value) != 32 || again != value || read != value || bytes.Contains(fsm.SecretNamed(r.State(), "app").Sealed, []byte(value)) {
			t.Errorf("made %q, made again %q, read %q, or stored in the clear", value, again, read)
		}
		operator(api.OK, api.SecretCreate, api.Secret{Name: "agent"})
		proxy(api.KeyMissing, api.SecretGet, api.SecretRequest{Name: "agent"})
		proxy(api.Forbidden, api.SecretCreate, api.Secret{Name: "own"})
		r.as(api.Identity{Role: api.RoleProxy, Cluster: "blog"})(api.KeyMissing, api.SecretGet, app)
		r.as(api.Identity{Role: api.RoleAgent, Datasource: "a:1"})(api.Forbidden, api.SecretGet, app)
		r.as(api.Identity{Role: api.RoleViewer})(api.Forbidden, api.SecretGet, app)
		operator(api.BadRequest, api.SecretCreate, api.Secret{Name: "a/b"})
		operator(api.TooLarge, api.SecretCreate, api.Secret{Name: "long", Value: strings.Repeat("x", 8<<10+1)})
	})
}

func TestASecretStaysWhileARollbackMayNeedIt(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := start(t)
		operator := r.as(api.Identity{Role: api.RoleOperator})
		for _, name := range []string{"former", "live", "unused"} {
			operator(api.OK, api.SecretCreate, api.Secret{Name: name, Cluster: "shop", WhileUsed: true})
		}
		operator(api.OK, api.SecretCreate, api.Secret{Name: "kept", Cluster: "shop"})
		for _, name := range []string{"former", "live"} {
			operator(api.OK, api.ConfigPush, api.ConfigPushRequest{
				Content: "basic:\n  config_name: shop\n  user: p\n  password: ${file:/secrets/" + name + "}\nhost_groups:\n  - name: g\n    write: a:1, b:1\n",
			})
		}
		operator(api.Conflict, api.SecretDelete, api.SecretRequest{Name: "live"})
		r.ahead.Store(int64(2 * time.Hour))
		operator(api.OK, api.SecretCreate, api.Secret{Name: "new", Cluster: "shop", WhileUsed: true})
		time.Sleep(62 * time.Second) // simulated
		var names []string
		for _, s := range fsm.Secrets(r.State()) {
			names = append(names, s.Name)
		}
		if fmt.Sprint(names) != "[former kept live new]" {
			t.Errorf("left: %v", names)
		}
	})
}
