package switching

import (
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

const ruleDistinct = "every datasource is a server of its own"

// checkDistinct refuses two addresses with one identity (R24). They are either one server, or two servers that replication
// cannot tell apart. MySQL servers must differ in their UUIDs too.
func checkDistinct(state *fsm.State, s *fsm.Switch) fsm.Check {
	seen, uuids := map[string]string{}, map[string]string{}
	var twice []string
	for _, address := range s.Members {
		a := state.Agent(address)
		if a == nil || a.ServerID == "" {
			continue
		}
		if other, ok := seen[a.ServerID]; ok {
			twice = append(twice, fmt.Sprintf("%s and %s are both %q", other, address, a.ServerID))
			continue
		}
		if other, ok := uuids[a.ServerUUID]; ok && a.ServerUUID != "" {
			twice = append(twice, fmt.Sprintf("%s and %s both have the server_uuid %s", other, address, a.ServerUUID))
		}
		seen[a.ServerID], uuids[a.ServerUUID] = address, address
	}
	return fsm.Check{
		Rule: ruleDistinct, OK: len(twice) == 0, Input: fmt.Sprintf("%d servers, %d identities", len(s.Members), len(seen)),
		Detail: strings.Join(twice, "; "),
	}
}

// identityCheck verifies that the server at an address has not changed since the request (R24).
func identityCheck(rule string, want api.Datasource, state *fsm.State) fsm.Check {
	is := fleet.Datasource(state, want.Address)
	return fsm.Check{
		Rule: rule, OK: want.ServerID != "" && is.ServerID == want.ServerID,
		Input: fmt.Sprintf("%s: requested for %q, is %q", want.Address, want.ServerID, is.ServerID),
	}
}
