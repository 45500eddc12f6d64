package console

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

const (
	// trustLife is how long pages share the answer, for which the leader asks every keeper.
	trustLife = 5 * time.Second
	// maxIdentities is how many identities the page lists.
	maxIdentities = 200
)

// Trust is the page of certificates.
type Trust struct {
	Mode        api.TrustMode      `json:"mode"`
	Problem     string             `json:"problem,omitempty"`
	Authorities []string           `json:"authorities,omitempty" doc:"the trusted CAs' hashes; the last one signs"`
	Identities  List[Certificate]  `json:"identities" doc:"those that need a look first, and revoked ones last"`
	Barred      []api.Identity     `json:"barred,omitempty" doc:"names that no key admits"`
	Tokens      []api.PendingToken `json:"tokens,omitempty" doc:"that can still be used"`
	Keepers     []api.KeeperTrust  `json:"keepers,omitempty"`
	Plain       api.PlainRule      `json:"plain" doc:"who is allowed without a certificate"`
	Obstacles   api.CloseObstacles `json:"obstacles" doc:"whom requiring mTLS would lock out"`
}

// Certificate is an identity with its state.
type Certificate struct {
	api.Enrolment
	Tone      string `json:"tone"`
	Condition string `json:"condition" doc:"valid, expired, CA retired, replaced or revoked"`
}

// Until is when the certificate was revoked, or else when it expires.
func (c Certificate) Until() time.Time { return cmp.Or(c.Revoked, c.Expires, c.Ends) }

func loadTrust(r *request) (*Trust, error) {
	roster := cmp.Or(r.view.Trust, &api.TrustSummary{}).Version
	s, err := readFor[api.TrustStatusAnswer](r, trustLife, api.TrustStatus, struct{}{}, roster)
	if err != nil {
		return nil, err
	}
	var list []Certificate
	for _, e := range s.Identities {
		c := Certificate{e, toneOK, "valid"}
		switch {
		case !e.Revoked.IsZero():
			c.Tone, c.Condition = toneNote, "revoked"
		case e.Replaced:
			c.Tone, c.Condition = toneNote, "replaced"
		case !e.Ends.IsZero() && !e.Ends.After(r.cfg.Now()): // only peers with strict expiry refuse it
			c.Tone, c.Condition = toneWarning, "expired"
		case !e.Expires.IsZero() && !e.Expires.After(r.cfg.Now()):
			c.Tone, c.Condition = toneCritical, "expired"
		case e.RetiredCA:
			c.Tone, c.Condition = toneCritical, "CA retired"
		}
		if r.matches(e.Role, e.Name, e.Datasource, e.By, e.Key, c.Condition) {
			list = append(list, c)
		}
	}
	order := []string{toneCritical, toneWarning, toneOK, toneNote}
	slices.SortStableFunc(list, func(a, b Certificate) int { return slices.Index(order, a.Tone) - slices.Index(order, b.Tone) })
	return &Trust{
		Mode: cmp.Or(s.Mode, api.TrustOpen), Problem: s.Problem, Authorities: s.Authorities, Identities: listOf(list, maxIdentities, false, nil),
		Barred: s.Barred, Tokens: s.Tokens, Keepers: s.Keepers, Plain: s.Plain, Obstacles: s.Obstacles,
	}, nil
}
