package access

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestRightsOfALocalProxy(t *testing.T) {
	id := api.Identity{Role: api.RoleProxy, Name: "web1", Cluster: "shop", Accounts: "app"}
	may := []string{
		api.NodeStatus, api.ConfigFetch, api.ProxyHeartbeat, api.ProxyRegister, api.ProxyUnregister, api.ClientKill, api.StopNotice, api.BorrowLease,
		api.TrustEnrol, api.TrustSync, api.TrustRenew, api.HostJoin, api.HostLeave, api.KeeperAddresses, api.SecretGet, api.SiteCall,
	}
	for request := range requestRows {
		if err := Judge(wire.Principal{Role: id.Role, Identity: &id}, request); (err == nil) != slices.Contains(may, request) {
			t.Errorf("%s: %v", request, err)
		}
	}
	for _, role := range roleNames {
		if err := Claims(id, api.HelloRequest{Role: role, ID: id.Name, Cluster: id.Cluster}); (err == nil) != (role == api.RoleProxy) {
			t.Errorf("as a %s: %v", role, err)
		}
	}
}
