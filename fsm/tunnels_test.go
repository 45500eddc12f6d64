package fsm

import (
	"crypto/sha256"
	"fmt"
	"time"
)

func digestOf(secret string) []byte {
	sum := sha256.Sum256([]byte(secret))
	return sum[:]
}

func nodeUp(id, connection string) *RegisterNode {
	return &RegisterNode{ID: id, ConnectionID: connection, Address: id + ":4885", Fingerprint: "pin", Version: "1"}
}

func newClient(id string) *RegisterClient {
	return &RegisterClient{ID: id, TunnelID: "tunnel-" + id, Name: "host", Token: digestOf("token"), AuthCode: digestOf("code")}
}

// loginAt is an attempt of the process "p". Its connection is the attempt's number.
func loginAt(client, node string, attempt uint64) *LoginClient {
	return &LoginClient{ID: client, Token: digestOf("token"), NodeConnection: "first", Attempt: attempt,
		Login: Login{NodeID: node, ConnectionID: fmt.Sprint(attempt), Instance: "p", RemoteAddr: "192.0.2.1:9", Version: "1"}}
}

func transferTo(target, code string) *AddTransfer {
	return &AddTransfer{Kind: "tcp", Listener: "a", ListenAddr: "127.0.0.1:0", Target: "tunnel-" + target, TargetAddr: "db:22", AuthCode: digestOf(code), By: "me"}
}

// withTunnels registers the nodes n1 and n2, and the clients a and b.
func (r *rig) withTunnels() *rig {
	for _, c := range []Command{nodeUp("n1", "first"), nodeUp("n2", "first"), newClient("a"), newClient("b")} {
		r.do(0, c)
	}
	return r
}

// servicesAndTunnels is the chapter of feature level 5.
func servicesAndTunnels(r *rig) {
	r.do(0, &RegisterMember{ID: "m1", Name: "k1", Address: "127.0.0.1:7001", FeatureLevel: 5})
	r.do(0, &RaiseFeatureLevel{Level: 5})
	spec := ServiceSpec{Hosts: []ServiceHost{{"default", "web", "http"}}, Draining: true, Options: RelayOptions{[]string{"10.0.0.0/8"}, 2, 3, 4, 5, 6}}
	r.do(0, &PutService{Name: "web", Spec: spec, Token: digestOf("one"), Compare: true, By: "me"})
	r.do(0, &AddServiceToken{Name: "web", ID: "two", Digest: digestOf("two"), By: "me"})
	r.do(0, &RevokeServiceToken{Name: "web", ID: "two", Cut: true, By: "me"})
	r.do(0, &PutService{Name: "old", Spec: ServiceSpec{Open: true}})
	r.do(0, &DeleteService{Name: "old"})
	r.withTunnels()
	r.do(0, loginAt("a", "n1", 1))
	r.do(0, &LogoutClient{ID: "a", ConnectionID: "1"})
	r.do(0, loginAt("a", "n1", 2))
	r.do(0, &KickClient{Client: "a"})
	r.do(0, loginAt("a", "n1", 3))
	r.do(0, &RotateClientToken{Client: "a", Overlap: int64(time.Hour)})
	r.do(0, &SetClientToken{ID: "a", ConnectionID: "3", Token: digestOf("new")})
	r.do(0, &DeleteTransfer{ID: string(r.do(0, transferTo("b", "code")).Data)})
	r.do(0, transferTo("b", "code"))
	r.do(0, transferTo("b", "wrong"))
	r.do(0, loginAt("b", "n2", 1))
	r.do(0, &DrainNode{ID: "n2", On: true})
	r.do(0, &EndNode{ID: "n2", ConnectionID: "first", Lost: true})
	r.do(0, &RemoveNode{ID: "n2"})
	r.do(0, newClient("c"))
	r.do(0, &DeleteClient{Client: "c"})
	r.do(0, newClient("c"))
	r.do(0, &PruneClients{})
}
