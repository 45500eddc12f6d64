package keeper

import "github.com/zerokeeper/zero/transport/api"

func init() {
	doors[api.RestartPlan] = door{roles: operator, body: `{"hostGroup":"g","reach":"0-1-2"}`, optional: []string{"reach"}}
	doors[api.RestartStart] = door{roles: operator, body: `{"id":"i","address":"a:1","allowLast":true}`, optional: []string{"allowLast"}}
	doors[api.DebugRelay] = door{roles: operator, body: `{"role":"agent","name":"a:1"}`}
}
