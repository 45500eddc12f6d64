package keyrotation_test

import (
	"crypto"
	"crypto/rand"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
)

// renewal is what a holder sends for a new key, or without a request for the newest CA's certificate.
func renewal(h *trust.Holder, request []byte) api.RenewRequest {
	shown := h.Certificate()
	signed := append([]byte("zero: renew this identity\x00"), request...)
	signature := must(crypto.SignMessage(shown.PrivateKey.(crypto.Signer), rand.Reader, signed, crypto.SHA256))
	return api.RenewRequest{Certificates: shown.Certificate, Request: request, Signature: signature}
}

func TestAViewerGetsNothingThatTheRosterLacks(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		ca := must(trust.NewAuthority(""))
		r := start(t, ca, must(ca.Issue(keeperID(0))))
		viewer := must(ca.Issue(api.Identity{Role: api.RoleViewer, Name: "vera"}))
		renew := renewer(r.clientOf(viewer))
		_, err := renew(keepertest.Within(t), renewal(viewer, must(viewer.Request())))
		keepertest.WantCode(t, "a new key, which every daemon would have to store", err, api.Forbidden)

		r.ahead.Store(int64(30 * day))
		r.rotateCA()
		if answer := must(renew(keepertest.Within(t), renewal(viewer, nil))); len(answer.Certificates) != 1 {
			t.Fatalf("%d certificates", len(answer.Certificates))
		}
		id, _ := viewer.Identity()
		if ends := time.Unix(0, r.State().Credential(id.Key).Expires); ends.Before(viewer.Expires().Add(29 * day)) {
			t.Errorf("the roster ends the viewer at %v, before its new certificate", ends)
		}
		var log api.EventListAnswer
		must(0, rpc.Call(keepertest.Within(t), r.op.Query, api.EventList, nil, api.EventListRequest{Request: api.TrustRenew, Subject: "name=vera"}, &log))
		if len(log.Events) != 1 || log.Events[0].Name != "vera" || !log.Events[0].Proved || log.Events[0].From == "" {
			t.Errorf("the renewal's events: %+v", log.Events)
		}
	})
}
