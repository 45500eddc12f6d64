package keyrotation_test

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/cluster/keeper"
	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const day = 24 * time.Hour

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

var anAgent = api.Identity{Role: api.RoleAgent, Name: "db1", Datasource: "db1:3306"}

// rig is a closed group whose clock a test can move.
type rig struct {
	*keepertest.Group
	t     *testing.T
	ca    *trust.Authority
	ann   *trust.Holder
	op    *transport.Client
	ahead atomic.Int64
}

// withoutCAKey returns a holder in dir with a certificate of ca.
func withoutCAKey(ca *trust.Authority, dir string, id api.Identity) *trust.Holder {
	h := must(trust.Open(dir))
	key, _, err := trust.ParseRequest(must(h.Request()))
	must(0, err)
	must(0, h.Install(must(ca.Sign(id, key)), ca.Roster(api.TrustClosed)))
	return h
}

func keeperID(i int) api.Identity {
	return api.Identity{Role: api.RoleKeeper, Name: fmt.Sprint("k", i+1)}
}

func start(t *testing.T, ca *trust.Authority, keepers ...*trust.Holder) *rig {
	r := &rig{t: t, ca: ca, ann: must(ca.Issue(api.Identity{Role: api.RoleOperator, Name: "ann"}))}
	r.Group = keepertest.StartTrusted(t, keepers, func(c *keeper.Config) {
		c.Now = func() time.Time { return time.Now().Add(time.Duration(r.ahead.Load())) }
	})
	r.op = r.clientOf(r.ann)
	keepertest.Eventually(t, "trust begins", func() bool { return r.State().Trust() != nil })
	for _, h := range keepers {
		r.run(h)
	}
	return r
}

func (r *rig) clientOf(h *trust.Holder) *transport.Client {
	id, _ := h.Identity()
	return r.ClientAs(h, api.HelloRequest{Role: id.Role, ID: id.Name, Address: "db1:3306", Incarnation: "i"})
}

func renewer(c *transport.Client) trust.Renewer {
	return func(ctx context.Context, req api.RenewRequest) (answer api.RenewAnswer, err error) {
		err = rpc.Call(ctx, c.Query, api.TrustRenew, nil, req, &answer)
		return answer, err
	}
}

// run does a daemon's upkeep until stop is called. It returns when the leader knows the daemon.
func (r *rig) run(h *trust.Holder) (stop func()) {
	client := r.clientOf(h)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	stop = func() { cancel(); running.Wait() }
	r.t.Cleanup(stop)
	running.Go(func() { h.Maintain(ctx, renewer(client), hclog.NewNullLogger()) })
	running.Go(func() {
		for wait.Sleep(ctx, time.Millisecond) {
			var answer api.SyncAnswer
			if rpc.Call(ctx, client.Query, api.TrustSync, nil, api.SyncRequest{Holds: h.Roster()}, &answer) == nil && answer.Roster != nil {
				must(0, h.SetRoster(*answer.Roster))
			}
		}
	})
	r.until("the daemon is known", h, func(c *fsm.Credential) bool { return c.Issuer != "" })
	return stop
}

func (r *rig) until(what string, h *trust.Holder, ok func(*fsm.Credential) bool) {
	r.t.Helper()
	id, _ := h.Identity()
	keepertest.Eventually(r.t, what, func() bool { c := r.State().Credential(id.Key); return c != nil && ok(c) })
}

func (r *rig) ask(name string, body any) error {
	return rpc.Call(keepertest.Within(r.t), r.op.Query, name, nil, body, nil)
}

// finds waits for a finding with that text. An empty text waits for the finding's end.
func (r *rig) finds(kind, text string) {
	r.t.Helper()
	keepertest.Eventually(r.t, "the finding "+kind+": "+text, func() bool {
		var view api.ClusterViewAnswer
		r.Must(api.ClusterView, struct{}{}, &view)
		return slices.ContainsFunc(view.Findings, func(f api.Finding) bool { return f.Kind == kind && strings.Contains(f.Text, text) }) == (text != "")
	})
}

// rotateCA adds a CA, and renews the operator's identity.
func (r *rig) rotateCA() *trust.Authority {
	r.t.Helper()
	next := must(trust.NewAuthority(r.ca.Fleet()))
	must(0, r.ask(api.TrustRotateCA, api.RotateCARequest{Authority: string(next.PEM())}))
	keepertest.Eventually(r.t, "the operator has the new CA", func() bool {
		err := r.ann.Renew(keepertest.Within(r.t), renewer(r.op), func([]byte) error { return nil })
		return err == nil && slices.ContainsFunc(r.ann.Roster().Authorities, func(der []byte) bool { return bytes.Equal(der, next.Certificate()) })
	})
	return next
}

func (r *rig) retires() {
	r.t.Helper()
	var now api.RotationAnswer
	defer func() {
		if r.t.Failed() {
			r.t.Log(rpc.Call(keepertest.Within(r.t), r.op.Query, api.TrustRotation, nil, struct{}{}, &now), now.OldCA)
		}
	}()
	keepertest.Eventually(r.t, "the old CA retires", func() bool { return len(r.State().Trust().Authorities) == 1 })
}

// TestClocksOnlyRotateKeys moves the keepers' clock by a year each way, while one host is off.
func TestClocksOnlyRotateKeys(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		ca, dir := must(trust.NewAuthority("")), t.TempDir()
		k := must(ca.Issue(keeperID(0)))
		r := start(t, ca, k)
		off := withoutCAKey(ca, dir, anAgent)
		r.run(off)()
		backup := must(trust.Parse(off.File()))
		for i, ahead := range []time.Duration{365 * day, -365 * day} {
			r.ahead.Store(int64(ahead))
			touch := must(ca.Issue(api.Identity{Role: api.RoleClient, Name: fmt.Sprint("c", i)})) // a change of the roster makes the leader look
			must(0, touch.Renew(keepertest.Within(t), renewer(r.clientOf(touch)), func([]byte) error { return nil }))
			r.until("the keeper's key is rotated", k, func(c *fsm.Credential) bool { return c.Generation > uint64(i) })
		}
		r.finds("trust-rotation-failed", "agent db1 was asked for a new key")

		off = must(trust.Open(dir))
		r.run(off)
		r.finds("trust-rotation-failed", "")
		keepertest.Eventually(t, "the replaced key is refused", func() bool {
			_, err := r.clientOf(backup).Try(keepertest.Within(t), r.Leader().Address)
			code, _ := api.CodeOf(err)
			return code == api.Revoked
		})
		if revoked := k.Roster().Revoked; len(revoked) > 0 {
			t.Errorf("rotations have revoked %v", revoked)
		}
	})
}

func TestADaemonsFailureIsAFinding(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		ca, dir := must(trust.NewAuthority("")), t.TempDir()
		r := start(t, ca, must(ca.Issue(keeperID(0))))
		agent := withoutCAKey(ca, dir, anAgent)
		r.run(agent)
		obstacle := filepath.Join(dir, "next.key")
		must(0, os.MkdirAll(filepath.Join(obstacle, "in-the-way"), 0o700))
		keepertest.WantCode(t, "an unknown name", r.ask(api.TrustRotateKeys, api.RotateKeysRequest{Name: "db9"}), api.KeyMissing)
		must(0, r.ask(api.TrustRotateKeys, api.RotateKeysRequest{Role: api.RoleAgent}))
		r.finds("trust-rotation-failed", "the new key was not stored")
		must(r.clientOf(agent).Try(keepertest.Within(t), r.Leader().Address))
		must(0, os.RemoveAll(obstacle))
		r.until("the key is rotated", agent, func(c *fsm.Credential) bool { return c.Generation == 1 })
		r.finds("trust-rotation-failed", "")
	})
}

func TestANewCAMendsALostKey(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		ca := must(trust.NewAuthority(""))
		r := start(t, ca, withoutCAKey(ca, t.TempDir(), keeperID(0)))
		off := withoutCAKey(ca, t.TempDir(), anAgent)
		r.run(off)()
		r.finds("trust-no-ca-key", "no other keeper has it")
		token := api.TokenRequest{Role: api.RoleProxy, Name: "p1"}
		keepertest.WantCode(t, "rotate-keys", r.ask(api.TrustRotateKeys, struct{}{}), api.Conflict)
		for what, text := range map[string]string{"no CA": "text", "another fleet's CA": string(must(trust.NewAuthority("")).PEM())} {
			keepertest.WantCode(t, what, r.ask(api.TrustRotateCA, api.RotateCARequest{Authority: text}), api.BadRequest)
		}

		r.rotateCA()
		r.finds("trust-no-ca-key", "")
		must(0, r.ask(api.TrustToken, token))
		r.finds("trust-ca-waits", "the new one: agent db1")
		r.run(off)
		r.retires()
		must(r.clientOf(off).Try(keepertest.Within(t), r.Leader().Address))
	})
}

func TestTheCAKeySpreadsOutsideRaft(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		ca, dir := must(trust.NewAuthority("")), t.TempDir()
		keepers := []*trust.Holder{must(ca.Issue(keeperID(0))), withoutCAKey(ca, dir, keeperID(1))}
		r := start(t, ca, keepers...)
		holdsOnly := func(a *trust.Authority) {
			t.Helper()
			keepertest.Eventually(t, "the second keeper stores the key", func() bool {
				stored, _ := os.ReadFile(filepath.Join(dir, "ca.key"))
				return bytes.Equal(stored, a.PEM()) && keepers[0].Authority() != nil
			})
		}
		holdsOnly(ca)
		for role, client := range map[string]*transport.Client{"an operator": r.op, "an agent": r.clientOf(must(ca.Issue(anAgent)))} {
			_, err := client.Query(keepertest.Within(t), api.TrustAuthorityFetch, nil, []byte("{}"))
			keepertest.WantCode(t, role, err, api.Forbidden)
		}
		keepertest.Eventually(t, "the agent is revoked", func() bool {
			return r.ask(api.TrustRevoke, api.RevokeRequest{Role: api.RoleAgent, Name: "db1"}) == nil
		})
		next := r.rotateCA()
		r.retires()
		holdsOnly(next)

		state := r.State()
		events, _ := state.EventsAfter(0, 0)
		rows := must(json.Marshal([]any{state.Trust(), state.Credentials(), events}))
		if block, _ := pem.Decode(next.PEM()); bytes.Contains(rows, []byte("PRIVATE")) || bytes.Contains(rows, must(json.Marshal(block.Bytes))) {
			t.Error("the state holds the CA's key")
		}
	})
}

func TestAnOwnPKIWarnsOfItsExpiry(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		ca, dir := must(trust.NewAuthority("")), t.TempDir()
		files := trust.PKI{Certificate: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem"), CA: filepath.Join(dir, "ca.pem")}
		caKey, _ := pem.Decode(ca.PEM())
		issue := func(left time.Duration) {
			own := must(ca.Issue(keeperID(0)))
			template := own.Certificate().Leaf
			template.NotAfter = time.Now().Add(left)
			der := must(x509.CreateCertificate(nil, template, must(x509.ParseCertificate(ca.Certificate())), template.PublicKey, must(x509.ParsePKCS8PrivateKey(caKey.Bytes))))
			must(0, os.WriteFile(files.Key, own.File(), 0o600))
			must(0, os.WriteFile(files.Certificate, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
		}
		must(0, os.WriteFile(files.CA, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Certificate()}), 0o600))
		issue(29 * day)
		r := start(t, ca, must(trust.OpenPKI(t.TempDir(), files)))
		r.finds("trust-certificate-expires", "keeper k1, or one of its CAs, expires at")
		r.ahead.Store(int64(30 * day))
		r.finds("trust-certificate-expires", "expired at")
		keepertest.WantCode(t, "rotate-keys", r.ask(api.TrustRotateKeys, struct{}{}), api.Conflict)
		r.finds("trust-no-ca-key", "")
		issue(90 * day)
		r.finds("trust-certificate-expires", "")
	})
}
