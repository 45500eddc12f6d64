package directory_test

import (
	"bytes"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestAProofOpensOneTunnelAtOneNode(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		n := follow(t, keepertest.Start(t, 1))
		n.online("n1")
		must(t, n.register("b"))
		digest := api.Digest("code")
		connect := func(tunnel string, proof []byte) (answer api.TunnelConnectAnswer, err error) {
			err = n.Write(t.Context(), api.TunnelConnect, api.TunnelConnectRequest{NodeID: "n1", TunnelID: tunnel, Proof: proof}, &answer)
			return answer, err
		}
		right := api.MaskAuthCode([]byte("code"), digest, "pin")
		answer, err := connect("tunnel-b", right)
		must(t, err)
		if answer.ClientID != "b" || !bytes.Equal(answer.Voucher, api.NodeVoucher(digest, "pin")) || bytes.Contains(right, []byte("code")) {
			t.Errorf("the proof %q gets %+v", right, answer)
		}
		_, err = connect("tunnel-c", right)
		keepertest.WantCode(t, "an unknown tunnel", err, api.Unauthenticated)
		for what, proof := range map[string][]byte{
			"another code":           api.MaskAuthCode([]byte("edoc"), api.Digest("edoc"), "pin"),
			"another node's proof":   api.MaskAuthCode([]byte("code"), digest, "other"),
			"the digest as the code": api.MaskAuthCode(digest, digest, "pin"),
			"the bare code":          []byte("code"),
			"a long proof":           make([]byte, 33),
		} {
			_, err := connect("tunnel-b", proof)
			keepertest.WantCode(t, what, err, api.Unauthenticated)
		}
		_, err = connect("tunnel-b", right)
		keepertest.WantCode(t, "the code after five wrong ones", err, api.RateLimited)
	})
}
