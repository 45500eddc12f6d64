package secrets

import (
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// pendingAfter lets a host reboot during a rotation without a finding.
const pendingAfter = 15 * time.Minute

// neededBy names the secrets without which a host group gets no new server.
func (s *Store) neededBy(g *fsm.HostGroup) (names []string) {
	for _, address := range g.Datasources {
		passwords := []string{api.ProbeSecret, g.Name + api.AgentSecretSuffix, g.Name + api.ReplicationSecretSuffix}
		switch beat, _ := s.env.Agents.Beat(address); {
		case g.Removed:
		case beat.Passwords.Source == api.PasswordsBySetup:
			return append(passwords, g.Name+api.TLSSecretSuffix)
		case beat.Passwords.Generation > 0:
			names = passwords
		}
	}
	return names
}

// mayDelete refuses a readable secret that an open rotation or a site needs.
func (s *Store) mayDelete(state *fsm.State, row *fsm.Secret) error {
	if s.keys()[row.Authority] == nil {
		return nil
	}
	if group, _ := strings.CutSuffix(row.Name, api.CheckKeySuffix); isCheckKey(state, row.Name) && !state.Group(group).Removed {
		return api.Errorf(api.Conflict, "the proxies need the secret %s to check the logins of host group %s", row.Name, group)
	}
	ofRotation := row.Name == rotationSecret || strings.HasPrefix(row.Name, nextPrefix)
	if r, err := s.rotation(state); err == nil && r.open() && ofRotation {
		return api.Errorf(api.Conflict, "the open change of zero's passwords needs the secret %s: `zeroctl secret rotate` says what it waits for", row.Name)
	}
	return neededBySite(state, row.Name)
}

// passwordFindings reports deleted secrets, and hosts that do not take their passwords.
func (s *Store) passwordFindings() (findings []api.Finding) {
	state := s.env.Store.State()
	var missing []string
	for _, g := range state.Groups() {
		for _, name := range s.neededBy(g) {
			if fsm.SecretNamed(state, name) == nil && !slices.Contains(missing, name) {
				missing = append(missing, name)
			}
		}
	}
	if len(missing) > 0 {
		findings = append(findings, finding.SecretMissing.About(finding.Cluster,
			"the keepers lack %s among their secrets, so no server can be added or replaced", strings.Join(missing, " and ")))
	}
	if w := s.waiting.Load(); w != nil && len(w.reasons) > 0 && time.Since(w.since) >= pendingAfter {
		findings = append(findings, finding.PasswordsPending.About(finding.Cluster,
			"former passwords of zero's accounts may still work, because their change waits for %s", w.reasons[0]))
	}
	return findings
}
