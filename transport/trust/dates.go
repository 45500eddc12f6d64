package trust

import (
	"crypto/x509"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

const (
	// noticeShare makes the alarms begin in the last tenth of a lifetime, which leaves a PKI time for its routine renewal.
	noticeShare = 10
	// clockSlack is how far an own PKI's clock may be ahead of a keeper's.
	clockSlack = 5 * time.Minute
)

// Alarm says from when on an expiry needs attention. The zero value never does.
type Alarm struct {
	From    time.Time
	Expires time.Time
}

// AlarmOf returns the alarm of a certificate with these dates: the last tenth of its lifetime, and at most ExpiryNotice.
func AlarmOf(begins, expires time.Time) Alarm {
	return Alarm{expires.Add(-min(max(expires.Sub(begins), 0)/noticeShare, ExpiryNotice)), expires}
}

// Due reports whether the alarm has begun.
func (a Alarm) Due(now time.Time) bool { return !a.From.IsZero() && !now.Before(a.From) }

// Alarm returns the first alarm of the certificates that the identity rests on.
func (h *Holder) Alarm() Alarm { return h.now().dates().alarm }

// StrictExpiry reports whether this program refuses every peer whose certificate has expired.
func (h *Holder) StrictExpiry() bool { return h.External() && h.external.StrictExpiry }

// period is when all certificates from a key up to its root are valid.
type period struct {
	begins, ends time.Time // a zero end: never
	alarm        Alarm
}

func periodOf(path []*x509.Certificate) (p period) {
	for _, c := range path {
		if c.NotBefore.After(p.begins) {
			p.begins = c.NotBefore
		}
		if c.NotAfter.Equal(never) {
			continue
		}
		if p.ends.IsZero() || c.NotAfter.Before(p.ends) {
			p.ends = c.NotAfter
		}
		alarm := AlarmOf(c.NotBefore, c.NotAfter)
		if c.NotBefore.Equal(always) { // the fleet's own CA dates no beginning
			alarm.From = c.NotAfter.Add(-ExpiryNotice)
		}
		if p.alarm.From.IsZero() || alarm.From.Before(p.alarm.From) {
			p.alarm = alarm
		}
	}
	return p
}

// longestPeriod judges the verified paths of one certificate. A file may list a CA with its old and its new dates, and the better path counts.
// known has the paths' certificates with their true dates.
func longestPeriod(paths [][]*x509.Certificate, known []*x509.Certificate) (best period) {
	first, now := true, time.Now()
	for _, path := range paths {
		if slices.ContainsFunc(paths, func(o []*x509.Certificate) bool {
			return len(o) > len(path) && slices.EqualFunc(o[:len(path)], path, (*x509.Certificate).Equal)
		}) {
			continue // it ends at a trusted intermediate whose root is trusted too
		}
		p := periodOf(slices.DeleteFunc(slices.Clone(known), func(c *x509.Certificate) bool { return !slices.ContainsFunc(path, c.Equal) }))
		if first || p.betterThan(best, now) {
			first, best = false, p
		}
	}
	return best
}

func (p period) betterThan(o period, now time.Time) bool {
	if valid := p.covers(now); valid != o.covers(now) {
		return valid
	}
	return !o.ends.IsZero() && (p.ends.IsZero() || p.alarm.From.After(o.alarm.From))
}

func (p period) over(now time.Time) bool { return !p.ends.IsZero() && now.After(p.ends) }
func (p period) early(now time.Time) bool {
	return p.begins.After(always) && now.Add(clockSlack).Before(p.begins)
}
func (p period) covers(now time.Time) bool { return !p.early(now) && !p.over(now) }

// dates returns the period of the program's own identity. Of the key's certificates, the newest CA's counts.
func (s *state) dates() period {
	_, paths, err := verifyPaths(s.chain, s.roots)
	if err != nil { // its CA is retired, or there is no identity
		return periodOf(s.chain)
	}
	return longestPeriod(paths, slices.Concat(s.chain, s.trusted))
}

// checkDates refuses an operator or a viewer outside its period at a keeper, and any expired peer under strict expiry.
func (h *Holder) checkDates(s *state, c certificate) error {
	id, now := c.identity, time.Now()
	person := expires(id.Role) && s.own.identity.Role == api.RoleKeeper
	switch {
	case (person || h.StrictExpiry()) && c.period.over(now):
		what, remedy := "the certificate", "get a new one from another operator, or with `zerokeeper trust operator` on a keeper's host"
		if h.External() {
			remedy = "have your PKI issue a new one"
		}
		if c.period.ends.Before(c.NotAfter) {
			what = "a CA above the certificate"
		}
		return api.Errorf(api.IdentityExpired, "%s of %s %s expired at %s: %s", what, id.Role, id.Name, c.period.ends.UTC().Format(time.RFC3339), remedy)
	case person && c.period.early(now):
		return api.Errorf(api.IdentityExpired, "the certificate of %s %s, or one of its CAs, is not valid before %s: wait, or check the clocks of the keepers and of your PKI",
			id.Role, id.Name, c.period.begins.UTC().Format(time.RFC3339))
	}
	return nil
}
