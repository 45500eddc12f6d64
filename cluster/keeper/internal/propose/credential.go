package propose

import (
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Credential is an identity as the roster's commands carry it.
func Credential(id api.Identity) fsm.Credential {
	return fsm.Credential{
		Key: id.Key, Role: id.Role, Name: id.Name, Cluster: id.Cluster, Datasource: id.Datasource, Node: id.Node, Prefixes: id.Prefixes,
		Lapses: id.Lapses, Accounts: id.Accounts,
	}
}
