package directory_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestTransfers(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 1)
		n := follow(t, g)
		n.online("n1")
		must(t, errors.Join(n.register("a"), n.register("b")))
		_, err := n.login("b")
		must(t, err)
		for _, c := range []struct {
			kind, client, listen, target, code string
			want                               api.Code
		}{
			{"tcp", "tunnel-a", "localhost:53", "db:53", "wrong", api.Unauthenticated},
			{"tcp", "tunnel-a", "localhost:53", "localhost:53", "code", api.OK},
			{"udp", "a", "127.0.0.1:53", "localhost:domain", "code", api.OK},
			{"socks5", "a", "[::ffff:127.0.0.1]:053", "", "code", api.Conflict},
			{"socks5", "b", "127.0.0.1:53", "", "code", api.OK},
			{"http", "", "App.Test.", "web:80", "code", api.OK},
			{"http", "", "app.test", "web:81", "code", api.Conflict},
			{"tls", "", "app.test", "[::1]:443", "code", api.OK},
			{"tcp", "nobody", "127.0.0.1:1", "db:1", "code", api.KeyMissing},
			{"tcp", "", "127.0.0.1:1", "db:1", "code", api.BadRequest},
			{"tcp", "", ":0", "db:1", "code", api.BadRequest},
			{"udp", "", ":65536", "db:1", "code", api.BadRequest},
			{"socks5", "", ":1", "", "code", api.BadRequest},
			{"tcp", "a", ":1", "db:1", "code", api.BadRequest},
			{"tcp", "a", "127.0.0.1:1", "db", "code", api.BadRequest},
			{"socks5", "a", "127.0.0.1:1", "db:1", "code", api.BadRequest},
			{"http", "a", "x.test", "db:1", "code", api.BadRequest},
			{"http", "", "x.test:80", "db:1", "code", api.BadRequest},
			{"tls", "", "*", "db:1", "code", api.BadRequest},
			{"tls", "", "a.*.test", "db:1", "code", api.BadRequest},
			{"tls", "", "*a.test", "db:1", "code", api.BadRequest},
			{"tcp", "b", "127.0.0.1:1", "localhost:1", "code", api.BadRequest},
			{"udp", "tunnel-b", "0.0.0.0:1", "127.0.0.1:1", "code", api.BadRequest},
			{"quic", "a", "127.0.0.1:1", "db:1", "code", api.BadRequest},
		} {
			spec := api.TransferSpec{Kind: c.kind, ListenClientID: c.client, ListenAddr: c.listen, TargetTunnelID: "tunnel-b", TargetAddr: c.target}
			keepertest.WantCode(t, fmt.Sprint(c), g.Ask(api.TransferAdd, api.TransferAddRequest{TransferSpec: spec, AuthCodeDigest: api.Digest(c.code)}, nil), c.want)
		}
		var list api.TransferListAnswer
		g.Must(api.TransferList, api.TransferListRequest{Client: "tunnel-a"}, &list)
		if l := list.Transfers; len(l) != 2 || l[0].ListenClientID != "a" || l[0].ListenNodeID != "" || l[0].TargetNodeID != "n1" {
			t.Fatalf("client a has %+v", l)
		}
		for _, row := range list.Transfers {
			if want := map[string]string{"tcp": "localhost:53", "udp": "127.0.0.1:domain"}[row.Kind]; row.TargetAddr != want {
				t.Errorf("the %s target is %s, want %s", row.Kind, row.TargetAddr, want)
			}
		}
		n.sees(g, api.TransferDelete, api.TransferRequest{ID: list.Transfers[0].ID})
		if len(n.TransfersOf("a")) != 1 || len(n.TransfersOf("b")) != 4 || n.TransferByHost("http", "APP.test").TargetAddr != "web:80" {
			t.Errorf("the replica has %+v", n.TransfersOf("b"))
		}
		n.sees(g, api.TunnelClientDelete, api.TunnelClientRequest{Client: "b"})
		if len(n.TransfersOf("a")) != 0 || n.TransferByHost("tls", "app.test") != nil {
			t.Error("transfers outlive their target")
		}
	})
}

func TestANodePortHasOneTransferOfEachKind(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 1)
		must(t, follow(t, g).register("b"))
		add := func(kind, listen string) error {
			spec := api.TransferSpec{Kind: kind, ListenAddr: listen, TargetTunnelID: "tunnel-b", TargetAddr: "db:53"}
			return g.Ask(api.TransferAdd, api.TransferAddRequest{TransferSpec: spec, AuthCodeDigest: api.Digest("code")}, nil)
		}
		must(t, errors.Join(add("tcp", ":53"), add("udp", ":53"), add("tcp", ":5")))
		keepertest.WantCode(t, "another spelling", add("tcp", ":053"), api.Conflict)
	})
}
