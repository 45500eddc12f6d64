package keyrotation_test

import (
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
)

// pkiFiles writes a new key with a certificate from now on, as an own PKI does.
func pkiFiles(t *testing.T, ca *trust.Authority, id api.Identity, life time.Duration) trust.PKI {
	dir := t.TempDir()
	files := trust.PKI{Certificate: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem"), CA: filepath.Join(dir, "ca.pem")}
	caKey, _ := pem.Decode(ca.PEM())
	own := must(ca.Issue(id))
	template := own.Certificate().Leaf
	template.NotBefore, template.NotAfter = time.Now().Add(time.Second), time.Now().Add(life)
	der := must(x509.CreateCertificate(nil, template, must(x509.ParseCertificate(ca.Certificate())), template.PublicKey, must(x509.ParsePKCS8PrivateKey(caKey.Bytes))))
	must(0, os.WriteFile(files.Key, own.File(), 0o600))
	must(0, os.WriteFile(files.Certificate, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	must(0, os.WriteFile(files.CA, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Certificate()}), 0o600))
	return files
}

func startPKI(t *testing.T, ca *trust.Authority, strict bool) *rig {
	files := pkiFiles(t, ca, keeperID(0), 999*day)
	files.StrictExpiry = strict
	return start(t, ca, must(trust.OpenPKI(t.TempDir(), files)))
}

func (r *rig) issued(id api.Identity, life time.Duration) *trust.Holder {
	files := pkiFiles(r.t, r.ca, id, life)
	return must(trust.FromPEM(files.Certificate, files.Key, files.CA))
}

func (r *rig) statusAs(h *trust.Holder) (s api.TrustStatusAnswer, err error) {
	err = rpc.Call(keepertest.Within(r.t), r.clientOf(h).Query, api.TrustStatus, nil, struct{}{}, &s)
	return s, err
}

func TestTheCertificateInUseIsJudgedByItsLifetime(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := startPKI(t, must(trust.NewAuthority("")), false)
		long, short := r.issued(anAgent, 300*day), r.issued(anAgent, day)
		r.run(long)()
		time.Sleep(time.Second)
		stop := r.run(short)
		must(r.statusAs(r.issued(api.Identity{Role: api.RoleViewer, Name: "wall"}, day)))
		time.Sleep(time.Second)
		r.finds("trust-certificate-expires", "")
		r.finds("trust-identity-expires", "")
		r.ahead.Store(int64(23 * time.Hour))
		r.finds("trust-certificate-expires", "agent db1, or one of its CAs, expires at")
		r.finds("trust-identity-expires", "viewer wall")
		stop()
		r.run(long) // the older files are put back
		r.finds("trust-certificate-expires", "")
	})
}

func TestReplacedKeysDoNotPileUp(t *testing.T) {
	t.Parallel()
	for strict, want := range map[bool]int{true: 0, false: 16} {
		simnet.Bubble(t, func(t *testing.T) {
			r := startPKI(t, must(trust.NewAuthority("")), strict)
			for range 19 {
				stop := r.run(r.issued(anAgent, day))
				time.Sleep(100 * time.Millisecond)
				stop()
			}
			wantReplaced := func(want int) {
				t.Helper()
				time.Sleep(15 * time.Second)
				keys := slices.DeleteFunc(must(r.statusAs(r.ann)).Identities, func(e api.Enrolment) bool { return e.Role != api.RoleAgent })
				if inUse := slices.IndexFunc(keys, func(e api.Enrolment) bool { return !e.Replaced }); len(keys) != want+1 || inUse != want {
					t.Errorf("strict %t: key %d of %d is in use; want %d replaced ones before it", strict, inUse+1, len(keys), want)
				}
			}
			r.ahead.Store(int64(2 * day))
			wantReplaced(18) // the keepers can still go back to the former release
			r.ahead.Store(0)
			must(r.Leader().Node.Propose(keepertest.Within(t), fsm.Header{}, &fsm.ForgetKeys{})) // raises the level
			wantReplaced(18)
			r.ahead.Store(int64(2 * day))
			wantReplaced(want)
		})
	}
}

func TestABarOutlastsRenewalsAndTheKeepersDisks(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r, bob := startPKI(t, must(trust.NewAuthority("")), false), api.Identity{Role: api.RoleOperator, Name: "bob"}
		revoke := func(bar bool) (answer api.RevokeAnswer) {
			must(0, rpc.Call(keepertest.Within(t), r.op.Query, api.TrustRevoke, nil, api.RevokeRequest{Role: bob.Role, Name: bob.Name, Bar: bar}, &answer))
			return answer
		}
		renewed := func() error { _, err := r.statusAs(r.issued(bob, day)); return err }
		must(0, renewed())
		if answer := revoke(false); !answer.Renewable || renewed() != nil {
			t.Errorf("a plain revocation must free the name, and say so: %+v", answer)
		}
		for range 2 { // the first answer was lost
			if answer := revoke(true); !answer.Barred || answer.Renewable {
				t.Errorf("%+v", answer)
			}
		}
		keepertest.WantCode(t, "the next key", renewed(), api.Revoked)
		if barred := must(r.statusAs(r.ann)).Barred; len(barred) != 1 || barred[0].Name != "bob" {
			t.Errorf("barred: %+v", barred)
		}

		var stored api.SyncAnswer
		must(0, rpc.Call(keepertest.Within(t), r.op.Query, api.TrustSync, nil, api.SyncRequest{}, &stored))
		r = startPKI(t, r.ca, false)
		must(0, r.ask(api.TrustSync, api.SyncRequest{Holds: *stored.Roster}))
		keepertest.WantCode(t, "the next key at new keepers", renewed(), api.Revoked)
		for range 2 {
			must(0, r.ask(api.TrustAllow, api.AllowRequest{Unbar: &bob}))
		}
		must(0, r.ask(api.TrustSync, api.SyncRequest{Holds: *stored.Roster}))
		if err := renewed(); err != nil {
			t.Errorf("an old roster has brought the bar back: %v", err)
		}
		keepertest.WantCode(t, "a name that was never barred", r.ask(api.TrustAllow, api.AllowRequest{Unbar: &anAgent}), api.KeyMissing)
	})
}

// Restored keepers take revocations back only under a seal that they accept.
func TestAStoredRosterOutlivesTheCertificateThatSealedIt(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		ca := must(trust.NewAuthority(""))
		files, next := pkiFiles(t, ca, keeperID(0), time.Minute), pkiFiles(t, ca, keeperID(0), day)
		files.StrictExpiry = true
		keeper := must(trust.OpenPKI(t.TempDir(), files))
		r := start(t, ca, keeper)
		agent := r.issued(anAgent, day)
		r.run(agent)
		keepertest.Eventually(t, "the agent has a roster", func() bool { return agent.Roster().Seal != nil })
		must(0, os.Rename(next.Key, files.Key))
		must(0, os.Rename(next.Certificate, files.Certificate))
		time.Sleep(61 * time.Second)
		if err := keeper.CheckSeal(agent.Roster()); err != nil {
			t.Error(err)
		}
		r.finds("trust-former-keeper", "")
	})
}
