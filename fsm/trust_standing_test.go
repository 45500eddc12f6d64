package fsm

import (
	"fmt"
	"testing"
	"time"
)

func podKey(key, name string) Credential {
	c := proxyKey(key, name)
	c.Lapses = true
	return c
}

// standingSecrets is a chapter of level 18.
func standingSecrets(r *rig) {
	for _, m := range r.m.State().Members() {
		r.do(0, &RegisterMember{ID: m.ID, Name: m.Name, Address: m.Address, FeatureLevel: StandingLevel})
	}
	r.do(0, &RaiseFeatureLevel{Level: StandingLevel})
	r.do(0, &SetStandingSecret{Digest: "leaked", Role: "proxy", Cluster: "c", By: "ann"})
	r.do(0, &SetStandingSecret{Digest: "pods", Role: "proxy", Cluster: "c", By: "ann"})
	r.do(0, &Enrol{Digest: "pods", Credential: podKey("gone", "pod-1")})
	r.do(0, &Enrol{Digest: "pods", Credential: podKey("runs", "pod-2")})
	r.do(0, &LapseKeys{Keys: []string{"gone", "unknown"}})
}

func TestYearsOfProxiesLeaveNothingInTheRoster(t *testing.T) {
	r := trustRig(t, TrustClosed)
	standingSecrets(r)
	before := r.m.State()
	for i := range 100 {
		r.now += int64(30 * 24 * time.Hour)
		name := fmt.Sprint("month-", i)
		r.do(0, &Enrol{Digest: "pods", Credential: podKey(name, name)})
		r.do(0, &LapseKeys{Keys: []string{name}})
	}
	if now := r.m.State(); len(now.Credentials()) != len(before.Credentials()) || now.Trust().Version != before.Trust().Version {
		t.Errorf("roster %d has %d keys", now.Trust().Version, len(now.Credentials()))
	}
}

func TestWhatAStandingSecretRefuses(t *testing.T) {
	r := trustRig(t, TrustClosed)
	standingSecrets(r)
	elsewhere, node := podKey("k", "p"), podKey("k", "p")
	elsewhere.Cluster, node.Node = "other", true
	r.refuses(CodeBadJoinToken, "for the cluster c, not other", &Enrol{Digest: "pods", Credential: elsewhere})
	r.refuses(CodeBadJoinToken, "makes no node", &Enrol{Digest: "pods", Credential: node})
	r.refuses(CodeBadJoinToken, "withdrawn", &Enrol{Digest: "leaked", Credential: podKey("k", "p")})
	r.refuses(CodeConflict, "another key", &Enrol{Digest: "pods", Credential: podKey("k", "pod-2")})
	r.refuses(CodeConflict, "has lapsed", &AdoptCredential{podKey("gone", "pod-1")})
	r.refuses(CodeConflict, "has lapsed", &ConfirmKey{podKey("gone", "pod-1")})
	r.do(CodeBadRequest, &SetStandingSecret{Digest: "d", Role: "keeper"})
	r.do(CodeBadRequest, &SetStandingSecret{Digest: "d", Role: "proxy"})

	r.do(0, &RevokeCredentials{Credentials: []Credential{{Key: "runs"}}})
	r.do(0, &LapseKeys{Keys: []string{"runs"}})
	r.refuses(CodeBadJoinToken, "was revoked", &Enrol{Digest: "pods", Credential: podKey("k", "pod-2")})
}

func TestARestoreKeepsStandingSecrets(t *testing.T) {
	r := trustRig(t, TrustClosed)
	standingSecrets(r)
	restored, err := r.m.State().RecoveredAt(1000, 9, "new", r.now)
	if err != nil {
		t.Fatal(err)
	}
	if _, refusal := restored.PreviewEnrol(&Enrol{Digest: "pods", Credential: podKey("k", "p")}, r.now); refusal != nil {
		t.Error(refusal.Msg)
	}
}
