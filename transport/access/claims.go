package access

import "github.com/zerokeeper/zero/transport/api"

// Claims returns nil if the Hello claims no more than the certificate proves. The error has the code api.Forbidden.
//
// A proxy or a node may also be a viewer, and a proxy a node if its certificate says so.
// An operator may be a viewer or a client.
// A proxy, node or agent must give its certificate's name, because the keepers store it. The others may give any id:
// a keeper replaces it with the certificate's name.
func Claims(id api.Identity, hello api.HelloRequest) error {
	may := roleOf(id.Role) &^ stranger
	switch {
	case id.Accounts != "": // a local proxy has no second role
	case may == operator:
		may |= viewer | client
	case may == proxy && id.Node:
		may |= viewer | node
	case may == proxy, may == node:
		may |= viewer
	}
	role := roleOf(hello.Role)
	switch {
	case role == node && may == proxy|viewer:
		return api.Errorf(api.Forbidden, "Hello: the certificate of the proxy %q does not make it a node: enrol it with a token that grants node", id.Name)
	case may&role == 0:
		return api.Errorf(api.Forbidden, "Hello: the certificate of the %s %q cannot claim the role %.64q: use an identity of that role", id.Role, id.Name, hello.Role)
	case role&(proxy|node|agent) != 0 && hello.ID != id.Name:
		return mismatch(id, "name", id.Name, hello.ID)
	case (role == proxy || hello.Cluster != "") && hello.Cluster != id.Cluster:
		return mismatch(id, "cluster", id.Cluster, hello.Cluster)
	case role == agent && hello.Address != id.Datasource:
		return mismatch(id, "server", id.Datasource, hello.Address)
	}
	return nil
}

func mismatch(id api.Identity, what, proved, claimed string) error {
	return api.Errorf(api.Forbidden, "Hello: the certificate of the %s %q is for the %s %q, not %.64q: correct the setting, or get a new token or certificate",
		id.Role, id.Name, what, proved, claimed)
}
