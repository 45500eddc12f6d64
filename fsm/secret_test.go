package fsm

import (
	"crypto/sha256"
	"fmt"
	"testing"
)

func sealedBy(ca []byte, name, sealed string) Secret {
	return Secret{Name: name, Cluster: "c", Authority: fmt.Sprintf("%x", sha256.Sum256(ca)), Sealed: []byte(sealed)}
}

func hostKey(key, host string) Credential {
	return Credential{Key: key, Role: "operator", Name: "root@" + host}
}

// secretsAndHosts is a chapter of level 15.
func secretsAndHosts(r *rig) {
	for _, m := range r.m.State().Members() {
		r.do(0, &RegisterMember{ID: m.ID, Name: m.Name, Address: m.Address, FeatureLevel: 15})
	}
	r.do(0, &RaiseFeatureLevel{Level: 15})
	ca := r.m.State().Trust().Authorities[0]
	r.do(0, &PutSecret{Secret: sealedBy(ca, "probe", "x")})
	r.do(0, &PutSecret{Secret: sealedBy(ca, "gone", "y")})
	r.do(0, &DeleteSecret{"gone"})
	r.do(0, &InviteHosts{JoinToken{Digest: "hosts", Role: "operator", Hosts: 2, Expires: r.now + 1}})
	r.do(0, &JoinHost{"hosts", hostKey("h2", "db2")})
}

func TestASecretChangesOnlyItsSeal(t *testing.T) {
	r, next := trustRig(t, TrustClosed), []byte("ca-2")
	r.do(0, &RaiseFeatureLevel{Level: 15})
	put := func(s Secret, reseals, want string) {
		t.Helper()
		r.do(0, &PutSecret{s, []byte(reseals)})
		got := ""
		if s := SecretNamed(r.m.State(), "a"); s != nil {
			got = string(s.Sealed)
		}
		if got != want {
			t.Errorf("stored %q, want %q", got, want)
		}
	}
	put(sealedBy(firstCA[0], "a", "first"), "", "first")
	put(sealedBy(firstCA[0], "a", "second"), "", "first")
	r.do(0, &AddAuthority{Certificate: next, Caller: ann})
	r.refuses(CodeNotReady, "CA was replaced", &PutSecret{Secret: sealedBy(firstCA[0], "b", "late")})
	put(sealedBy(next, "a", "resealed"), "second", "first")
	put(sealedBy(next, "a", "resealed"), "first", "resealed")
	r.do(0, &DeleteSecret{"a"})
	put(sealedBy(next, "a", "again"), "resealed", "")
}

func TestAnInvitationAdmitsItsNumberOfHosts(t *testing.T) {
	r := trustRig(t, TrustClosed)
	r.do(0, &RaiseFeatureLevel{Level: 15})
	r.do(0, &InviteHosts{JoinToken{Digest: "two", Role: "operator", Hosts: 2, Expires: r.now + 1}})
	r.refuses(CodeBadJoinToken, "do not know", &JoinHost{"agents", hostKey("k2", "db2")})
	r.do(CodeBadJoinToken, &Enrol{"two", proxyKey("k1", "p1")})
	r.do(0, &JoinHost{"two", hostKey("k2", "db2")})
	r.do(0, &JoinHost{"two", hostKey("k2", "db2")})
	r.refuses(CodeConflict, "--replace db2", &JoinHost{"two", hostKey("k9", "db2")})
	r.do(0, &JoinHost{"two", hostKey("k3", "db3")})
	r.refuses(CodeBadJoinToken, "used already", &JoinHost{"two", hostKey("k4", "db4")})
	r.do(0, &JoinHost{"two", hostKey("k2", "db2")})

	r.do(0, &InviteHosts{JoinToken{Digest: "anew", Role: "operator", Name: "root@db2", Replace: true, Hosts: 1, Expires: r.now + 1}})
	r.refuses(CodeBadJoinToken, "is for root@db2", &JoinHost{"anew", hostKey("k9", "db3")})
	r.do(0, &JoinHost{"anew", hostKey("k9", "db2")})
	r.wantRevoked("k2")
	r.do(CodeRevoked, &JoinHost{"two", hostKey("k2", "db2")})

	r.do(0, &InviteHosts{JoinToken{Digest: "old", Role: "operator", Hosts: 1, Expires: r.now}})
	r.refuses(CodeBadJoinToken, "expired", &JoinHost{"old", hostKey("k4", "db4")})
}
