package fsm

import "testing"

func confirmed(c Credential, generation uint64, digest, issuer string) *ConfirmKey {
	c.Generation, c.Digest, c.Issuer = generation, digest, issuer
	return &ConfirmKey{c}
}

var ann = Credential{Key: "k0", Role: "operator", Name: "ann"}

// rotation is the chapter of keys and CAs that are replaced. It continues the chapter of trust.
func rotation(r *rig) {
	r.do(0, &RotateKeys{Role: "proxy", Name: "p1"})
	r.do(0, confirmed(proxyKey("k1", "p1"), 1, "next", "h1"))
	r.do(0, &AddAuthority{Certificate: []byte("ca-2"), Caller: ann})
	for _, c := range r.m.State().Credentials() {
		if c.Revoked == 0 {
			r.do(0, confirmed(*c, c.Generation, c.Digest, "h2"))
		}
	}
	r.do(0, &RetireAuthorities{Certificate: []byte("ca-2"), Hash: "h2"})
}

func TestAKeyIsReplacedOnceItIsConfirmed(t *testing.T) {
	r := trustRig(t, TrustClosed)
	p1 := proxyKey("k1", "p1")
	want := func(version, generation uint64, due bool) {
		t.Helper()
		state := r.m.State()
		if c := state.Credential("k1"); state.Trust().Version != version || c.Generation != generation || (c.Due != 0) != due {
			t.Errorf("version %d, %+v; want version %d, generation %d, due %v", state.Trust().Version, c, version, generation, due)
		}
	}
	r.do(0, &Enrol{"proxies", p1})
	r.do(0, &IssueCredential{Credential: ann})
	r.do(0, &RotateKeys{OnlyAged: true})
	r.do(CodeKeyMissing, &RotateKeys{Name: "ann"})
	want(1, 0, false)
	r.now += int64(KeyLife)
	r.do(0, &RotateKeys{OnlyAged: true})
	r.do(0, &RotateKeys{})
	r.do(0, confirmed(p1, 0, "", "h1"))
	want(2, 0, true)
	r.do(0, confirmed(p1, 1, "a", "h1"))
	r.do(0, confirmed(p1, 1, "a", "h1")) // its answer was lost
	r.do(CodeRevoked, confirmed(p1, 0, "", "h1"))
	r.do(CodeRevoked, confirmed(p1, 1, "b", "h1"))
	r.do(CodeConflict, confirmed(proxyKey("k1", "p2"), 2, "b", "h1"))
	r.do(0, &RotateKeys{OnlyAged: true})
	want(3, 1, false)
	r.wantRevoked("")

	r.do(0, confirmed(proxyKey("k2", "forgotten"), 5, "c", "h1"))
	if c := r.m.State().Credential("k2"); !c.Adopted || c.Generation != 5 {
		t.Errorf("a daemon that a restore forgot: %+v", c)
	}
	r.do(0, &RevokeCredentials{Credentials: []Credential{p1}})
	r.do(CodeRevoked, confirmed(p1, 2, "d", "h1"))
}

func TestACARetiresWhenAllHaveConfirmed(t *testing.T) {
	r := trustRig(t, TrustClosed)
	before, during, off := proxyKey("k1", "p1"), proxyKey("k2", "p2"), proxyKey("k3", "p3")
	for _, c := range []Credential{before, during, off} {
		r.do(0, &Enrol{"proxies", c})
	}
	r.do(0, &RevokeCredentials{Credentials: []Credential{before}})
	add, retire := &AddAuthority{[]byte("ca-2"), ann}, &RetireAuthorities{[]byte("ca-2"), "h2"}
	r.do(CodeConflict, retire)
	r.do(0, add)
	r.do(0, add)
	r.do(CodeConflict, &AddAuthority{firstCA[0], ann})
	r.do(CodeConflict, &RotateKeys{})
	r.do(0, &RevokeCredentials{Credentials: []Credential{during}}) // it may have a certificate of the new CA
	r.refuses(CodeNotReady, "operator ann", retire)
	r.do(0, confirmed(ann, 0, "", "h2"))
	r.refuses(CodeNotReady, "proxy p3", retire)
	r.do(0, confirmed(off, 0, "", "h2"))
	r.do(0, retire)
	r.do(0, retire)
	r.wantRevoked("k2")
	if row := r.m.State().Trust(); len(row.Authorities) != 1 || string(row.Authorities[0]) != "ca-2" {
		t.Errorf("the CAs: %q", row.Authorities)
	}
}

// A thief ignores the CA's hash in a token, so the keepers must end the secret.
func TestJoinSecretsEndWithTheirCA(t *testing.T) {
	r := trustRig(t, TrustClosed)
	r.do(0, &AddJoinToken{JoinToken{Digest: "before", Role: "keeper", Name: "k8", Expires: r.now + 1}})
	r.do(0, &AddAuthority{[]byte("ca-2"), ann})
	r.do(0, &AddJoinToken{JoinToken{Digest: "during", Role: "keeper", Name: "k9", Expires: r.now + 1}})
	r.do(0, confirmed(ann, 0, "", "h2"))
	r.do(0, &RetireAuthorities{[]byte("ca-2"), "h2"})
	r.do(CodeBadJoinToken, &Enrol{"before", Credential{Key: "k1", Role: "keeper", Name: "k8"}})
	r.do(CodeBadJoinToken, &Enrol{"proxies", proxyKey("k2", "p1")})
	r.do(0, &Enrol{"during", Credential{Key: "k3", Role: "keeper", Name: "k9"}})
}

func TestJoinSecretsEndWithAForgottenRotation(t *testing.T) {
	r := trustRig(t, TrustClosed)
	held := *r.m.State().Trust()
	held.Version, held.Authorities = 2, [][]byte{firstCA[0], []byte("ca-2")}
	r.do(0, &MergeTrust{Held: held})
	r.do(0, &Enrol{"proxies", proxyKey("k1", "p1")})
	r.do(0, &AddJoinToken{JoinToken{Digest: "during", Role: "keeper", Name: "k9", Expires: r.now + 1}})
	held.Version, held.Authorities = 9, held.Authorities[1:]
	r.do(0, &MergeTrust{Held: held})
	if tokens := r.m.State().JoinTokens(); len(tokens) != 1 || tokens[0].Digest != "during" {
		t.Errorf("%+v", tokens)
	}
}
