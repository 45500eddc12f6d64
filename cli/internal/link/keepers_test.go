package link

import (
	"context"
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestADaemonRemembersTheKeepers(t *testing.T) {
	dir, id := t.TempDir(), api.Identity{Role: api.RoleProxy, Name: "p1", Cluster: "c"}
	var first, restarted Network
	ca, err := trust.NewAuthority("")
	if err == nil {
		err = first.OpenTrust(dir, id, hclog.NewNullLogger())
	}
	if err == nil {
		err = first.Trust.Certify(ca, id, api.TrustClosed)
	}
	if err != nil {
		t.Fatal(err)
	}
	caller := Caller{Keepers: []string{"k1:1"}}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	first.followKeepers(ctx, caller, func(context.Context, string, wire.Meta, []byte) (*wire.Response, error) {
		cancel()
		return &wire.Response{Data: []byte(`{"keepers":["k1:1","k2:1"]}`)}, nil
	}, true)
	if err := restarted.OpenTrust(dir, id, hclog.NewNullLogger()); err != nil {
		t.Fatal(err)
	}
	if got := restarted.config(caller).Members(); !slices.Equal(got, []string{"k1:1", "k2:1"}) {
		t.Errorf("after a restart: %v", got)
	}
	if got := restarted.config(Caller{Keepers: []string{"k9:1"}}).Members(); got != nil {
		t.Errorf("with another --keepers: %v", got)
	}
}
