package fsm

import "testing"

// forgottenKeys is the chapter of an own PKI's old keys.
func forgottenKeys(r *rig) {
	r.do(0, &AdoptCredential{proxyKey("replaced", "p7")})
	r.do(0, &RevokeCredentials{Credentials: []Credential{proxyKey("stolen", "p7")}, Bars: true})
	r.do(0, &ForgetKeys{Keys: []string{"replaced", "stolen", "unknown"}})
}

func TestARevokedKeyIsNeverForgotten(t *testing.T) {
	r := trustRig(t, TrustClosed)
	forgottenKeys(r)
	if left := r.m.State().Credentials(); len(left) != 1 || left[0].Key != "stolen" {
		t.Errorf("the roster keeps %+v", left)
	}
}

func TestRestoredKeepersAcceptNoEarlierToken(t *testing.T) {
	r := trustRig(t, TrustClosed)
	r.do(0, &AddJoinToken{JoinToken{Digest: "d1", Role: "proxy", Name: "p1", Expires: r.now + int64(JoinFileLife)}})
	saved := r.m.State()
	restored, err := saved.RecoveredAt(1000, 9, "new", r.now)
	if err != nil {
		t.Fatal(err)
	}
	for _, digest := range []string{"d1", "proxies"} {
		enrol := &Enrol{Digest: digest, Credential: proxyKey("k1", "p1")}
		if _, refusal := saved.PreviewEnrol(enrol, r.now); refusal != nil {
			t.Errorf("%s before the restore: %+v", digest, refusal)
		}
		if _, refusal := restored.PreviewEnrol(enrol, r.now); refusal == nil || refusal.Code != CodeBadJoinToken {
			t.Errorf("%s after the restore: %+v", digest, refusal)
		}
	}
}
