package node

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/stream"
)

func TestATransfersRulesBindUsers(t *testing.T) {
	var transfers []*api.Transfer
	for _, spec := range []api.TransferSpec{
		{ID: "a-open", Kind: api.TransferTCP, TargetAddr: "127.0.0.1:22"},
		{ID: "b-header", Kind: api.TransferTCP, TargetAddr: "127.0.0.1:22", ProxyProtocol: 2},
		{ID: "c-office", Kind: api.TransferTCP, TargetAddr: "127.0.0.1:22", AllowFrom: "10.1.0.0/16"},
		{ID: "d-plant", Kind: api.TransferTCP, TargetAddr: "127.0.0.1:22", AllowFrom: "10.2.0.0/16"},
		{ID: "e-web", Kind: api.TransferHTTP, TargetAddr: "web:http", ProxyProtocol: 1},
		{ID: "f-dns", Kind: api.TransferUDP, TargetAddr: "127.0.0.1:53", AllowFrom: "10.1.0.0/16"},
	} {
		transfers = append(transfers, &api.Transfer{TransferSpec: spec})
	}
	const refused = "refused"
	for _, c := range []struct{ address, source, want string }{
		{"127.0.0.1:22", "10.2.0.9", "d-plant"},
		{"127.0.0.1:22", "10.3.0.9", "c-office"}, // which then refuses the source
		{"localhost:22", "10.1.0.9", refused},
		{"127.0.0.1:022", "10.3.0.9", refused},
		{"127.0.0.1:ssh", "10.3.0.9", refused},
		{"web:80", "10.3.0.9", refused},
		{"web:http", "10.3.0.9", "e-web"},
		{"127.0.0.1:53", "10.3.0.9", ""},
		{"127.0.0.1", "10.3.0.9", refused},
	} {
		got, err := ruling(slices.Clone(transfers), c.address, netip.MustParseAddr(c.source))
		if codeOf(err) == stream.Forbidden {
			got = refused
		}
		if got != c.want {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
