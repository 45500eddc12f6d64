package trust

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
)

// leader answers renewals for one caller, and keeps what a real leader would store.
type leader struct {
	*Holder
	t       *testing.T
	caller  api.Identity
	proof   Proof
	problem string
}

func newLeader(t *testing.T, ca *Authority, caller *Holder) *leader {
	id, _ := caller.Identity()
	return &leader{Holder: got(ca.Issue(aKeeper))(t), t: t, caller: id}
}

func (l *leader) setKey(k api.KeyState) {
	amend(l.t, l.Holder, func(r *api.Roster) { r.Keys = map[string]api.KeyState{api.KeyIndex(l.caller.Key): k} })
}

func (l *leader) renew(_ context.Context, r api.RenewRequest) (api.RenewAnswer, error) {
	proof, err := l.Verify(l.caller, r)
	if err != nil {
		return api.RenewAnswer{}, err
	}
	if proof.Generation > l.proof.Generation {
		l.setKey(api.KeyState{Generation: proof.Generation, Digest: proof.Digest[:32]})
	}
	l.proof, l.problem = proof, r.Problem
	return l.Answer(proof, time.Now().Add(Lifetime))
}

// maintain runs the upkeep for a while, in the time of a synctest bubble.
func maintain(t *testing.T, h *Holder, ask Renewer, d time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	h.Maintain(ctx, ask, hclog.NewNullLogger())
}

func accepts(t *testing.T, server, caller *Holder) {
	t.Helper()
	got(server.Peer(shown(t, caller)))(t)
}

// TestARotationSurvivesAKillAtEachRequest kills the daemon before and after each request, and starts it from its directory.
func TestARotationSurvivesAKillAtEachRequest(t *testing.T) {
	for step := range 4 {
		synctest.Test(t, func(t *testing.T) {
			ca := got(NewAuthority(""))(t)
			h := enrolled(t, ca, anAgent)
			l, backup := newLeader(t, ca, h), got(Parse(h.File()))(t)
			l.setKey(api.KeyState{Due: true})
			succeeds(t, h.SetRoster(l.Roster()))
			alive, kill := context.WithCancel(t.Context())
			defer kill()
			steps := 0
			dies := func() bool { steps++; return steps > step }
			h.Maintain(alive, func(ctx context.Context, r api.RenewRequest) (answer api.RenewAnswer, err error) {
				if !dies() {
					answer, err = l.renew(ctx, r)
					if !dies() {
						return answer, err
					}
				}
				kill()
				return api.RenewAnswer{}, context.Canceled
			}, hclog.NewNullLogger())

			h = got(Open(h.dir))(t)
			accepts(t, l.Holder, h)
			maintain(t, h, l.renew, 5*time.Minute)
			accepts(t, l.Holder, h)
			if id, _ := h.Identity(); l.proof.Generation != 1 || id.Key != l.caller.Key || l.Check(l.caller) != nil {
				t.Errorf("step %d: generation %d, identity %+v", step, l.proof.Generation, id)
			}
			_, err := l.Peer(shown(t, backup))
			refused(t, err, api.Revoked, "a rotation has replaced")
		})
	}
}

func TestAKeyThatCannotBeStoredIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := got(NewAuthority(""))(t)
		h := enrolled(t, ca, anAgent)
		l := newLeader(t, ca, h)
		l.setKey(api.KeyState{Due: true})
		succeeds(t, h.SetRoster(l.Roster()))
		for name, text := range map[string]string{nextFile: "new key", identityFile: "new certificate"} {
			h.next = nil
			path := filepath.Join(h.dir, name)
			succeeds(t, os.RemoveAll(path))
			succeeds(t, os.MkdirAll(filepath.Join(path, "in-the-way"), 0o700))
			maintain(t, h, l.renew, time.Second)
			accepts(t, l.Holder, h)
			if !strings.Contains(l.problem, text) || l.proof.Generation != 0 {
				t.Errorf("%s: generation %d, problem %q", name, l.proof.Generation, l.problem)
			}
			succeeds(t, os.RemoveAll(path))
		}
		maintain(t, h, l.renew, time.Minute)
		if l.problem != "" || l.proof.Generation != 1 {
			t.Errorf("generation %d, problem %q", l.proof.Generation, l.problem)
		}
	})
}

// TestADirectoryThatFailsTheNextStartIsReported: the links work meanwhile, so nothing else would tell.
func TestADirectoryThatFailsTheNextStartIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := got(NewAuthority(""))(t)
		h := enrolled(t, ca, anAgent)
		l := newLeader(t, ca, h)
		reports := func(text string) {
			t.Helper()
			maintain(t, h, l.renew, time.Second)
			if !strings.Contains(l.problem, text) || text == "" && l.problem != "" {
				t.Errorf("the problem is %q, want %q", l.problem, text)
			}
		}
		roster, identity := filepath.Join(h.dir, rosterFile), filepath.Join(h.dir, identityFile)
		succeeds(t, errors.Join(os.Remove(roster), os.MkdirAll(filepath.Join(roster, "in-the-way"), 0o700)))
		next := h.Roster()
		next.Version = 7
		if h.SetRoster(next) == nil {
			t.Fatal("the roster was stored")
		}
		reports("certificate list 7 was not stored")
		succeeds(t, os.RemoveAll(roster))
		reports("")
		if got(Open(h.dir))(t).Roster().Version != 7 {
			t.Error("the mended disk has not got the roster")
		}
		succeeds(t, os.Chmod(identity, 0o644))
		reports("chmod o-rw")
		succeeds(t, os.RemoveAll(h.dir))
		reports("identity.pem is missing")
	})
}

func TestARenewalProvesTheCallersKey(t *testing.T) {
	ca := got(NewAuthority(""))(t)
	h := got(ca.Issue(anAgent))(t)
	l, thief := newLeader(t, ca, h), got(Parse(h.File()))(t)
	rotate := func(h *Holder, ask Renewer) error {
		_, err := h.exchange(t.Context(), ask, api.RenewRequest{Request: got(h.Request())(t)})
		return err
	}
	refused(t, rotate(got(ca.Issue(anAgent))(t), l.renew), api.Forbidden, "its own")
	refused(t, rotate(h, func(ctx context.Context, r api.RenewRequest) (api.RenewAnswer, error) {
		r.Request = got(New().Request())(t)
		return l.renew(ctx, r)
	}), api.Unauthenticated, "not signed")

	// Of two keys of one generation, only the confirmed one goes on.
	succeeds(t, errors.Join(rotate(thief, l.renew), rotate(h, l.renew)))
	got(h.exchange(t.Context(), l.renew, api.RenewRequest{}))(t)
	refused(t, rotate(thief, l.renew), api.Revoked, "replaced")
}

// TestAHostThatWasOffMeetsTheNewCA needs no key of the old CA, and lets a year pass.
func TestAHostThatWasOffMeetsTheNewCA(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, fresh := got(NewAuthority("shop"))(t), got(NewAuthority("shop"))(t)
		off := enrolled(t, old, anAgent)
		l := newLeader(t, old, off)
		l.Holder = got(Parse(l.File()))(t)
		succeeds(t, l.SetAuthority(fresh))
		amend(t, l.Holder, func(r *api.Roster) { r.Authorities = append(r.Authorities, fresh.Certificate()) })
		self, _ := l.Identity()
		maintain(t, l.Holder, (&leader{Holder: l.Holder, t: t, caller: self}).renew, time.Second)

		time.Sleep(400 * 24 * time.Hour)
		accepts(t, off, l.Holder)
		accepts(t, l.Holder, off)
		got(Under(shown(t, l.Holder), old.Hash()))(t)
		succeeds(t, off.SetRoster(l.Roster()))
		maintain(t, off, l.renew, time.Second)
		if l.proof.Issuer != fresh.Hash() {
			t.Fatal("the host has not confirmed the new CA")
		}

		amend(t, l.Holder, func(r *api.Roster) { r.Authorities = r.Authorities[1:] })
		off = got(Open(off.dir))(t)
		accepts(t, off, l.Holder)
		accepts(t, l.Holder, off)
		_, err := l.Peer(shown(t, got(old.Issue(aKeeper))(t)))
		refused(t, err, api.ForeignIdentity, "rotate-ca")
		_, err = Under(shown(t, l.Holder), old.Hash())
		refused(t, err, api.ForeignIdentity, "new token")
	})
}
