package fsm

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

var firstCA = [][]byte{[]byte("ca-1")}

func beginTrust(mode string) *BeginTrust {
	return &BeginTrust{Fleet: "f", Mode: mode, Authorities: firstCA, Secrets: []RoleSecret{{Role: "agent", Digest: "agents"}, {Role: "proxy", Digest: "proxies"}}}
}

func proxyKey(key, name string) Credential {
	return Credential{Key: key, Role: "proxy", Name: name, Cluster: "c"}
}

func agentKey(key, name, datasource string) Credential {
	return Credential{Key: key, Role: "agent", Name: name, Datasource: datasource}
}

// roster is the chapter of trust.
func roster(r *rig) {
	begin := beginTrust(TrustMixed)
	begin.Operators = []Credential{{Key: "k0", Role: "operator", Name: "ann"}}
	r.do(0, begin)
	r.do(0, &Enrol{Digest: "proxies", Credential: proxyKey("k1", "p1")})
	r.do(0, &AddJoinToken{JoinToken{Digest: "d1", Role: "agent", Name: "a1", Expires: r.now + 1}})
	r.do(0, &Enrol{Digest: "d1", Credential: agentKey("k2", "a1", "a:1")})
	r.do(0, &AdoptCredential{Credential{Key: "k3", Role: "keeper", Name: "k1", Member: "m1", Linked: true}})
	r.do(0, &IssueCredential{Credential: Credential{Key: "k4", Role: "client", Name: "app", Prefixes: []string{"app-"}}})
	r.do(0, &SetTrust{Version: 1, Mode: TrustClosed, Plain: PlainRule{Sections: []PlainSections{{"10.0.0.0/8", []string{"host-"}}}, Zabbix: true}})
	r.do(0, &RevokeCredentials{Credentials: []Credential{{Key: "k4"}}, Tokens: []string{"agents"}})
	r.do(0, &MergeTrust{Held: Trust{Fleet: "f", Version: 7, Began: r.now - 1, Mode: TrustClosed, Authorities: firstCA}, Revoked: []string{"k4", "k9"}})
}

func trustRig(t *testing.T, mode string) *rig {
	r := newRig(t)
	r.do(CodeNotReady, &Enrol{Digest: "proxies", Credential: proxyKey("k1", "p1")})
	r.do(0, beginTrust(mode))
	r.do(CodeConflict, beginTrust(TrustOpen))
	return r
}

// refuses wants a code, and a text in the message.
func (r *rig) refuses(code uint16, text string, c Command) {
	r.t.Helper()
	if msg := r.do(code, c).Msg; !strings.Contains(msg, text) {
		r.t.Errorf("%T: %q does not say %q", c, msg, text)
	}
}

func (r *rig) wantRevoked(want string) {
	r.t.Helper()
	var keys []string
	for _, c := range r.m.State().Credentials() {
		if c.Revoked != 0 {
			keys = append(keys, c.Key)
		}
	}
	if got := strings.Join(keys, " "); got != want {
		r.t.Errorf("revoked: %q, want %q", got, want)
	}
}

func TestFirstJoinFilesServeForADay(t *testing.T) {
	r := trustRig(t, TrustClosed)
	r.do(0, &Enrol{"proxies", proxyKey("k1", "p1")})
	r.do(0, &Enrol{"agents", agentKey("k2", "a1", "a:1")})
	r.refuses(CodeConflict, "--replace", &Enrol{"proxies", proxyKey("k4", "p1")})
	r.refuses(CodeConflict, "a1 is enrolled for a:1", &Enrol{"agents", agentKey("k4", "a2", "a:1")})
	r.refuses(CodeConflict, "key of its own", &Enrol{"proxies", proxyKey("k1", "p2")})
	for _, role := range []string{"agent", "keeper", "operator"} {
		r.refuses(CodeBadJoinToken, "for the role proxy", &Enrol{"proxies", Credential{Key: "k4", Role: role, Name: "x"}})
	}
	r.refuses(CodeBadJoinToken, "do not know", &Enrol{"guess", proxyKey("k4", "p2")})
	r.now += int64(JoinFileLife)
	r.refuses(CodeBadJoinToken, "expired at 2026-01-03T03:04:05Z: get a new one with `zeroctl trust token proxy p2`", &Enrol{"proxies", proxyKey("k4", "p2")})
	r.do(0, &Enrol{"proxies", proxyKey("k1", "p1")}) // its answer was lost
	if v := r.m.State().Trust().Version; v != 1 {
		t.Errorf("enrolments raised the version to %d", v)
	}
}

func TestARevokedHostNeedsAToken(t *testing.T) {
	r := trustRig(t, TrustClosed)
	r.do(0, &Enrol{"proxies", proxyKey("k1", "p1")})
	r.do(0, &Enrol{"agents", agentKey("k2", "a1", "a:1")})
	r.do(0, &RevokeCredentials{Credentials: []Credential{{Key: "k1"}, {Key: "k2"}}})
	r.refuses(CodeBadJoinToken, "proxy p1 was revoked", &Enrol{"proxies", proxyKey("k3", "p1")})
	r.refuses(CodeBadJoinToken, "agent a1 was revoked", &Enrol{"agents", agentKey("k3", "a1", "b:1")})
	r.refuses(CodeBadJoinToken, "agent a1 was revoked", &Enrol{"agents", agentKey("k3", "a2", "a:1")})
	r.do(0, &AddJoinToken{JoinToken{Digest: "d1", Role: "proxy", Name: "p1", Expires: r.now + 1}})
	r.do(0, &Enrol{"d1", proxyKey("k3", "p1")})
}

func TestTheFirstJoinFileMakesNoNewNode(t *testing.T) {
	alone, both := Credential{Key: "k1", Role: "node", Name: "n1"}, Credential{Key: "k2", Role: "proxy", Name: "n2", Cluster: "c", Node: true}
	r := trustRig(t, TrustMixed)
	r.refuses(CodeBadJoinToken, "`zeroctl trust token node n1`", &Enrol{"proxies", alone})
	r.refuses(CodeBadJoinToken, "`zeroctl trust token proxy n2 --node`", &Enrol{"proxies", both})
	for _, running := range []Credential{alone, both} {
		r.do(0, &RegisterNode{ID: running.Name, ConnectionID: "c" + running.Name, Address: running.Name + ":1", Fingerprint: running.Key})
		r.do(0, &Enrol{"proxies", running})
	}
	r.refuses(CodeConflict, "node n1", &Enrol{"proxies", Credential{Key: "k3", Role: "proxy", Name: "n1", Cluster: "c", Node: true}})

	r = newRig(t)
	begin := beginTrust(TrustClosed)
	begin.Secrets[1].Node = true
	r.do(0, begin)
	r.do(0, &Enrol{"proxies", alone})
	r.do(0, &Enrol{"proxies", both})
}

func TestJoinTokenServesOnce(t *testing.T) {
	r := trustRig(t, TrustClosed)
	token := func(code uint16, j JoinToken) {
		t.Helper()
		j.Expires = r.now + int64(time.Hour)
		r.do(code, &AddJoinToken{j})
	}
	token(0, JoinToken{Digest: "lost", Role: "proxy", Name: "p1"})
	token(0, JoinToken{Digest: "d1", Role: "proxy", Name: "p1"})
	r.do(CodeBadJoinToken, &Enrol{"lost", proxyKey("k1", "p1")})
	r.refuses(CodeBadJoinToken, "for the name p1", &Enrol{"d1", proxyKey("k1", "p2")})
	r.do(CodeBadJoinToken, &Enrol{"d1", Credential{Key: "k1", Role: "node", Name: "p1"}})
	node := proxyKey("k1", "p1")
	node.Node = true
	r.do(0, &Enrol{"d1", node})
	r.do(0, &Enrol{"d1", node})
	if r.m.State().Credential("k1").Node {
		t.Error("the proxy is a node, which its token did not grant")
	}
	r.refuses(CodeBadJoinToken, "used already", &Enrol{"d1", proxyKey("k2", "p1")})

	token(CodeConflict, JoinToken{Digest: "d2", Role: "proxy", Name: "p1"})
	token(0, JoinToken{Digest: "d2", Role: "proxy", Name: "p1", Node: true, Replace: true})
	r.wantRevoked("")
	r.do(0, &Enrol{"d2", proxyKey("k2", "p1")})
	r.wantRevoked("k1")
	r.do(CodeRevoked, &Enrol{"d1", node})
	if !r.m.State().Credential("k2").Node {
		t.Error("the proxy is no node, which its token granted")
	}

	// A token replaces only what it names.
	r.do(0, &Enrol{"agents", agentKey("k3", "a1", "a:1")})
	token(0, JoinToken{Digest: "d3", Role: "agent", Name: "a2", Replace: true})
	r.do(CodeConflict, &Enrol{"d3", agentKey("k4", "a2", "a:1")})
	token(0, JoinToken{Digest: "d4", Role: "agent", Name: "a2", Datasource: "a:1", Replace: true})
	r.refuses(CodeBadJoinToken, "for the datasource a:1", &Enrol{"d4", agentKey("k4", "a2", "b:1")})
	r.do(0, &Enrol{"d4", agentKey("k4", "a2", "a:1")})
	r.wantRevoked("k1 k3")
}

func TestIssueKeepsNamesApart(t *testing.T) {
	r := trustRig(t, TrustClosed)
	ann := func(key string) Credential {
		return Credential{Key: key, Role: "operator", Name: "ann", Expires: r.now + 10}
	}
	r.do(0, &IssueCredential{Credential: ann("k1")})
	r.do(0, &IssueCredential{Credential: ann("k1")})
	r.do(CodeConflict, &IssueCredential{Credential: ann("k2"), Caller: "bob"})
	r.do(0, &IssueCredential{Credential: ann("k2"), Caller: "k1"})
	r.do(0, &IssueCredential{Credential: ann("k3"), Caller: "k2", Replace: true})
	r.wantRevoked("k1")
	r.do(CodeRevoked, &IssueCredential{Credential: ann("k1"), Replace: true})
	r.do(0, &AdoptCredential{ann("k1")})
	r.wantRevoked("k1")
	r.now += 10
	r.do(0, &IssueCredential{Credential: ann("k4"), Caller: "bob"})
}

func TestMergeOnlyAdds(t *testing.T) {
	r := trustRig(t, TrustClosed)
	want := func(version uint64, zabbix bool) {
		t.Helper()
		if row := r.m.State().Trust(); row.Version != version || row.Mode != TrustClosed || row.Plain.Zabbix != zabbix {
			t.Errorf("the roster is %+v, want version %d, closed, zabbix %v", row, version, zabbix)
		}
	}
	held := Trust{Fleet: "f", Version: 5, Began: r.now - int64(JoinFileLife), Mode: TrustOpen, Authorities: firstCA, Plain: PlainRule{Zabbix: true}}
	for range 2 {
		r.do(0, &MergeTrust{held, []string{"k1"}})
		want(6, true)
	}
	r.do(CodeBadJoinToken, &Enrol{"proxies", proxyKey("k2", "p1")}) // the join files' day is over
	held.Version, held.Plain.Zabbix = 3, false
	r.do(0, &MergeTrust{held, []string{"k2"}})
	want(7, true)
	r.wantRevoked("k1 k2")
	held.Fleet = "other"
	r.do(CodeForeignCluster, &MergeTrust{Held: held})
	r.do(CodeStaleGeneration, &SetTrust{Version: 6, Mode: TrustOpen})
	r.do(CodeBadRequest, &SetTrust{Version: 7, Mode: "ajar"})
}

func TestRosterIsBounded(t *testing.T) {
	r := trustRig(t, TrustClosed)
	r.do(CodeTooLarge, &SetTrust{Version: 1, Mode: TrustClosed, Plain: PlainRule{Sections: make([]PlainSections, maxPlainNetworks+1)}})
	var many []Credential
	for i := range maxRevoked {
		many = append(many, proxyKey(fmt.Sprint(i), "p"))
	}
	r.do(0, &RevokeCredentials{Credentials: many})
	r.do(CodeRateLimited, &RevokeCredentials{Credentials: []Credential{proxyKey("last", "p")}})
}
