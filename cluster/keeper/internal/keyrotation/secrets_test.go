package keyrotation_test

import (
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
)

func TestSecretsSurviveTheirCA(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		ca := must(trust.NewAuthority(""))
		keeper := must(ca.Issue(keeperID(0)))
		r := start(t, ca, keeper)
		var before, after api.Secret
		must(0, rpc.Call(keepertest.Within(t), r.op.Query, api.SecretCreate, nil, api.Secret{Name: "a"}, &before))
		next := must(trust.NewAuthority(ca.Fleet()))
		must(0, rpc.Call(keepertest.Within(t), r.op.Query, api.TrustRotateCA, nil, map[string]string{"authority": string(next.PEM())}, nil))
		r.run(r.ann)
		keepertest.Eventually(t, "the old key is deleted", func() bool { return keeper.AuthorityOf(ca.Certificate()) == nil })
		if err := rpc.Call(keepertest.Within(t), r.clientOf(r.ann).Query, api.SecretGet, nil, api.SecretRequest{Name: "a"}, &after); err != nil || after != before {
			t.Errorf("%+v, %v; want %+v", after, err, before)
		}
	})
}
