package trust

import (
	"context"
	"crypto/x509"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

const day = 24 * time.Hour

// holder has a new key whose dates count from now.
func (p *ownPKI) holder(who string, from, until time.Duration) *Holder {
	files := p.issue(p.t.TempDir(), "zero://shop/"+who, got(newKey())(p.t), time.Now().Add(from), time.Now().Add(until))
	return got(OpenPKI(p.t.TempDir(), files))(p.t)
}

func TestAlarmsFollowTheLifetime(t *testing.T) {
	for _, c := range []struct {
		from, until, ca time.Duration
		due             bool
	}{
		{0, day, 999 * day, false},
		{-20 * time.Hour, 4 * time.Hour, 999 * day, false},
		{-22 * time.Hour, 2 * time.Hour, 999 * day, true},
		{-999 * day, 31 * day, 999 * day, false},
		{-999 * day, 29 * day, 999 * day, true},
		{0, day, 29 * day, true},
	} {
		if alarm := newPKI(t, time.Now().Add(c.ca)).holder("keeper/k1", c.from, c.until).Alarm(); alarm.Due(time.Now()) != c.due {
			t.Errorf("%+v: %+v", c, alarm)
		}
	}
}

func TestOperatorsPassOnlyWithinAllTheirDates(t *testing.T) {
	p := newPKI(t, never)
	keeper := p.holder("keeper/k1", 0, day)
	judge := func(h *Holder) error { _, err := keeper.Peer(shown(t, h)); return err }
	succeeds(t, judge(p.holder("operator/ann", time.Minute, day)))
	refused(t, judge(p.holder("operator/ann", day, 2*day)), api.IdentityExpired, "not valid before")

	renewed, ended := p.middle.certificate, *p.middle.certificate
	ended.NotAfter = yesterday
	p.middle.certificate = p.sign(&ended, p.middle.key, &p.root)
	ann := p.holder("operator/ann", 0, day)
	refused(t, judge(ann), api.IdentityExpired, "a CA above")
	succeeds(t, judge(p.holder("node/n1", 0, day)))

	both := bundle{certificates: slices.Concat(ann.now().chain, []*x509.Certificate{renewed})}
	succeeds(t, os.WriteFile(ann.external.Certificate, both.encode(), 0o644))
	got(ann.Reload())(t)
	if err := judge(ann); err != nil || ann.Alarm().Due(time.Now()) {
		t.Errorf("the intermediate's former certificate counts: %v, %+v", err, ann.Alarm())
	}
}

func TestAFollowedFileIsReadAgain(t *testing.T) {
	p, path := newPKI(t, never), filepath.Join(t.TempDir(), "identity.pem")
	succeeds(t, os.WriteFile(path, p.holder("viewer/wall", 0, day).File(), 0o600))
	h, next := got(Follow(path))(t), p.holder("viewer/wall", 0, 2*day)
	for reason, content := range map[string][]byte{
		"runs as viewer wall": p.holder("operator/ann", 0, day).File(),
		"UTF-16":              []byte("\xff\xfe" + strings.Join(strings.Split(string(next.File()), ""), "\x00")),
	} {
		succeeds(t, os.WriteFile(path, content, 0o600))
		before := h.Certificate()
		h.Reread()
		if h.Certificate() != before || h.Damage() == nil || !strings.Contains(h.Damage().Error(), reason) {
			t.Errorf("%s: %v", reason, h.Damage())
		}
	}
	succeeds(t, os.WriteFile(path, next.File(), 0o600))
	h.Reread()
	if !h.Expires().Equal(next.Expires()) || h.Damage() != nil || h.SignedByKeepers() {
		t.Errorf("the identity ends at %v: %v", h.Expires(), h.Damage())
	}
}

func TestARenewalIsDueAtHalfTimeAndForANewCA(t *testing.T) {
	ca, next := got(NewAuthority("shop"))(t), got(NewAuthority("shop"))(t)
	keeper := got(ca.Issue(api.Identity{Role: api.RoleKeeper, Name: "k1"}))(t)
	file, now := got(ca.Issue(api.Identity{Role: api.RoleOperator, Name: "ann"}))(t).File(), time.Now()
	renews := func(when string, want bool) {
		t.Helper()
		ann, saved := got(Parse(file))(t), false
		id, _ := ann.Identity()
		succeeds(t, ann.RenewIfDue(t.Context(), now, func(_ context.Context, r api.RenewRequest) (api.RenewAnswer, error) {
			return keeper.Answer(got(keeper.Verify(id, r))(t), now.Add(Lifetime))
		}, func(content []byte) error { file, saved = content, true; return nil }))
		if saved != want {
			t.Errorf("%s: renewed %t", when, saved)
		}
	}
	renews("at first", false)
	now = now.Add(Lifetime/2 + day)
	renews("at half time", true)
	renews("just afterwards", false)
	succeeds(t, keeper.SetAuthority(next))
	amend(t, keeper, func(r *api.Roster) { r.Authorities = [][]byte{ca.Certificate(), next.Certificate()} })
	renews("for a new CA", true)
	amend(t, keeper, func(r *api.Roster) { r.Authorities = r.Authorities[1:] })
	renews("after the old one has retired", true)
	renews("in the end", false)
}
