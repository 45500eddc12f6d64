package tunnels

import (
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestVisitorsCell(t *testing.T) {
	for want, spec := range map[string]api.TransferSpec{
		"all":                           {},
		"10.0.0.0/8,fd00::1 (PROXY v2)": {AllowFrom: "10.0.0.0/8,fd00::1", ProxyProtocol: 2},
		"10.0.0.0/8 and 2 more":         {AllowFrom: "10.0.0.0/8,::1,::2"},
	} {
		if got := visitorsCell(spec); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
