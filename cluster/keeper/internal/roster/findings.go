package roster

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// behindAfter is how long a running daemon may take to confirm a roster.
const behindAfter = 30 * time.Second

// Findings returns the note on the mode, and what would stop writes or enrolment later. It reads only memory.
func (r *Registrar) Findings(state *fsm.State) (list []api.Finding) {
	var term leading
	r.inTerm(func(t *leading) { term = *t })
	v := r.refresh()
	switch r.Summary(state).Mode {
	case api.TrustOpen:
		note := finding.TrustOpen.About(finding.Cluster, "the fleet is open: whoever reaches a keeper's port can move a primary")
		if v.row != nil {
			note = note.Advise("Run `zeroctl trust close` when the reason for reopening is gone.")
		}
		list = append(list, note)
	case api.TrustMixed:
		list = append(list, finding.TrustMixed.About(finding.Cluster,
			"the fleet is mixed, which protects nothing yet: a caller without a certificate can still act as an operator"))
	case api.TrustClosed: // nothing to report
	}
	if differ := differences(term.keepers); differ != "" {
		list = append(list, finding.TrustCADiffers.About(finding.Cluster, "%s, so they cannot all prove themselves to each other", differ))
	} else if term.hindrance != "" && v.row == nil {
		list = append(list, finding.TrustNotBegun.About(finding.Cluster, "no proxy or agent can enrol, because trust has not begun: %s", term.hindrance))
	}
	if v.unheld != nil {
		list = append(list, finding.TrustBehind.About(r.env.Name(), "keeper %s cannot use or store the certificate list: %v", r.env.Name(), v.unheld))
	}
	if v.row == nil || term.since.IsZero() {
		return list
	}
	daemons := registered(state)
	list = append(list, r.unenrolled(state, v, daemons)...)
	list = append(list, r.turnedAway(v, daemons)...)
	list = append(list, r.oldJoinFiles(v, term.keepers)...)
	if time.Since(term.since) > behindAfter {
		list = append(list, r.formerKeepers(state, term.keepers)...)
		if time.Since(v.since) > behindAfter {
			list = append(list, r.stragglers(state, v, daemons, term.keepers)...)
		}
	}
	return list
}

// unenrolled finds the registered daemons that have no valid key, and no way to get one.
func (r *Registrar) unenrolled(state *fsm.State, v *view, daemons []daemon) (list []api.Finding) {
	seen, tokens := r.unrecorded(), state.JoinTokens()
	for _, d := range daemons {
		if len(v.valid[d.name]) > 0 || slices.ContainsFunc(seen, func(c fsm.Credential) bool { return slices.Contains(namesOf(&c), d.name) }) {
			continue
		}
		id := d.identity
		if retired(state, d) {
			continue
		}
		invited := slices.ContainsFunc(tokens, func(j *fsm.JoinToken) bool {
			return j.Usable(r.now()) && j.Admits(id.Role) && (j.Name == "" || j.Name == id.Name)
		})
		switch {
		case v.row.Mode == fsm.TrustClosed:
			list = append(list, finding.TrustLockedOut.About(d.id, "%s is registered and has no valid certificate, so the closed fleet refuses it", describe(id)))
		case v.row.Mode == fsm.TrustMixed && !invited && !r.env.Trust.External():
			list = append(list, finding.TrustUninvited.About(d.id, "%s is not enrolled, and no join file or token for it is valid any more", describe(id)))
		}
	}
	return list
}

// retired reports whether an agent is revoked and its server is in no group. Its row counts as up for a while after it has stopped.
func retired(state *fsm.State, d daemon) bool {
	if g, _ := state.GroupOf(d.identity.Datasource); d.identity.Role != api.RoleAgent || g != nil {
		return false
	}
	return slices.ContainsFunc(state.Credentials(), func(c *fsm.Credential) bool { return c.Revoked != 0 && slices.Contains(namesOf(c), d.name) })
}

// formerKeepers finds the valid keys of keepers that have left, or have got another identity. An own PKI's renewal is routine.
func (r *Registrar) formerKeepers(state *fsm.State, keepers []report) (list []api.Finding) {
	renewed := r.replaced(state)
	for _, c := range state.Credentials() {
		replaced := func(k report) bool { return c.Member != "" && k.member.ID == c.Member && !k.uses(c) }
		refused := r.env.Trust.StrictExpiry() && c.Ends != 0 && c.Ends < r.now()
		if c.Revoked != 0 || renewed[c.Key] || refused {
			continue
		}
		unused := left(state, c) || !r.env.Trust.External() && slices.ContainsFunc(keepers, replaced)
		if unused {
			list = append(list, finding.TrustFormerKeeper.About(c.Name, "key %.12s of keeper %s is valid, and no member uses it", c.Key, c.Name).
				With(finding.Zeroctl("trust", "revoke", api.RoleKeeper, c.Name, "--key", c.Key)))
		}
	}
	return list
}

// uses reports whether the member has that key. One that has told no identity counts by the roster's record.
func (k report) uses(c *fsm.Credential) bool {
	if k.Identity != nil {
		return k.Identity.Key == c.Key
	}
	return k.member.ID == c.Member
}

// stragglers finds the running daemons that have not confirmed the roster.
func (r *Registrar) stragglers(state *fsm.State, v *view, daemons []daemon, keepers []report) (list []api.Finding) {
	const text = "%s runs and has not confirmed version %d of the certificate list, so it may accept a revoked certificate or refuse a valid one"
	behind, _ := r.behind(state, v)
	replaced := r.replaced(state)
	current := func(c *fsm.Credential) bool { return !replaced[c.Key] && !slices.Contains(behind, c) }
	for _, d := range daemons {
		if keys := v.valid[d.name]; d.up && len(keys) > 0 && !slices.ContainsFunc(keys, current) {
			list = append(list, finding.TrustBehind.About(d.id, text, describe(d.identity), v.row.Version))
		}
	}
	for _, k := range keepers {
		if k.Error == "" && k.Holds != v.row.Version {
			list = append(list, finding.TrustBehind.About(k.Name, text, "keeper "+k.Name, v.row.Version))
		}
	}
	return list
}

// oldJoinFiles finds the keepers whose join file would fail them after the loss of their directory.
func (r *Registrar) oldJoinFiles(v *view, keepers []report) (list []api.Finding) {
	for _, k := range keepers {
		if r.untrusted(v.row.Authorities, k.JoinCA) {
			list = append(list, finding.TrustOldJoinFile.About(k.Name,
				"the join file of keeper %s has the CA %.12s, which the fleet does not trust: a keeper with an empty directory cannot join with it", k.Name, k.JoinCA))
		}
	}
	return list
}
