package keyrotation

import (
	"sync"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/trust"
)

// reportsWithin is how long a new leader waits for the daemons to report their certificates.
const reportsWithin = 30 * time.Second

// dates is what the leader knows of the certificates in use. The roster has only each key's end, and not its lifetime.
type dates struct {
	mu       sync.Mutex
	since    time.Time                   // of the leadership
	reported map[string]map[string]inUse // by subject and the daemon's own name, because keepers may share a certificate's name
	renewed  map[string]span             // by key, of an own PKI's operators and viewers
}

// inUse is the certificate that a daemon has reported last.
type inUse struct {
	key   string
	ends  time.Time
	alarm trust.Alarm
}

// span is a certificate's end, and when the keepers first knew of it, in unix nanoseconds.
type span struct{ known, ends int64 }

func (s span) alarm() trust.Alarm { return trust.AlarmOf(time.Unix(0, s.known), time.Unix(0, s.ends)) }

func (d *dates) begin() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.since = time.Now()
}

func (d *dates) end() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.since, d.reported, d.renewed = time.Time{}, nil, nil
}

// report notes the certificate that a daemon has proved.
func (d *dates) report(c *fsm.Credential, daemon string, p trust.Proof) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.reported == nil {
		d.reported = map[string]map[string]inUse{}
	}
	subject := subjectOf(c)
	if len(d.reported[subject]) == 0 || len(d.reported[subject]) >= maxNamed {
		d.reported[subject] = map[string]inUse{}
	}
	d.reported[subject][daemon] = inUse{c.Key, p.Expires, p.Alarm}
}

// findings reports each name whose certificate in use is near its end. It skips a person's certificate that has already expired.
func (d *dates) findings(credentials []*fsm.Credential, now time.Time, ownPKI bool) (list []api.Finding) {
	d.mu.Lock()
	defer d.mu.Unlock()
	names, renewed := map[string][]*fsm.Credential{}, map[string]span{}
	for _, c := range credentials {
		if c.Valid(now.UnixNano()) {
			names[subjectOf(c)] = append(names[subjectOf(c)], c)
		}
	}
	for subject, keys := range names {
		if keys[0].Daemon() {
			list = append(list, d.ofDaemon(subject, keys, now)...)
			continue
		}
		c := personsKey(keys, ownPKI)
		if c == nil {
			continue
		}
		alarm := span{0, c.Expires}.alarm()
		if ownPKI {
			s, known := d.renewed[c.Key]
			if !known {
				s = span{c.Since, c.Expires}
			} else if s.ends != c.Expires {
				s = span{now.UnixNano(), c.Expires}
			}
			renewed[c.Key], alarm = s, s.alarm()
		}
		if alarm.Due(now) {
			list = append(list, finding.TrustIdentityExpires.About(subject,
				"the certificate of %s expires at %s, and the keepers refuse it then (key %.12s)", subject, date(alarm.Expires), c.Key))
		}
	}
	d.renewed = renewed
	return list
}

// personsKey returns the key whose expiry matters, or nil. An own PKI renews with a new key, so the newest counts.
// The keepers renew with the same key, so each key is another file, and the first to expire counts.
func personsKey(keys []*fsm.Credential, ownPKI bool) (found *fsm.Credential) {
	mattersMore := func(a, b *fsm.Credential) bool {
		if ownPKI {
			return a.Since > b.Since
		}
		return a.Expires < b.Expires
	}
	for _, c := range keys {
		if c.Expires != 0 && (found == nil || mattersMore(c, found)) {
			found = c
		}
	}
	return found
}

// ofDaemon judges what the daemon has reported. A silent daemon counts by its newest key.
func (d *dates) ofDaemon(subject string, keys []*fsm.Credential, now time.Time) []api.Finding {
	var used *inUse
	newest := keys[0]
	for _, c := range keys {
		if c.Since > newest.Since {
			newest = c
		}
		for _, u := range d.reported[subject] {
			if u.key == c.Key && (used == nil || u.alarm.Due(now)) {
				used = &u
			}
		}
	}
	if used == nil {
		if newest.Ends == 0 || newest.Ends > now.UnixNano() && (d.since.IsZero() || time.Since(d.since) < reportsWithin) {
			return nil
		}
		used = &inUse{newest.Key, time.Unix(0, newest.Ends), span{newest.Since, newest.Ends}.alarm()}
	}
	switch {
	case !used.alarm.Due(now):
		return nil
	case used.ends.After(now):
		return []api.Finding{finding.TrustCertificateExpires.About(subject,
			"the certificate of %s, or one of its CAs, expires at %s: peers with --trust-strict-expiry refuse it then", subject, date(used.alarm.Expires))}
	}
	return []api.Finding{finding.TrustCertificateExpires.About(subject,
		"the certificate of %s, or one of its CAs, expired at %s: only peers without --trust-strict-expiry accept it", subject, date(used.ends))}
}

func date(t time.Time) string { return t.UTC().Format(time.RFC3339) }
