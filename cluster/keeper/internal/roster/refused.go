package roster

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	// refusalMemory is how long a refusal explains a daemon's silence. A refused daemon tries again within seconds.
	refusalMemory = 30 * time.Second
	// maxReason bounds a refusal's text, which quotes the caller.
	maxReason = 400
)

// refusal is why the leader has last turned away a caller with an enrolled daemon's name.
type refusal struct {
	reason string
	at     time.Time
	asNode bool // a proxy has proved its name, and asked to be a node
}

// Refused notes a refused Hello.
func (r *Registrar) Refused(caller wire.Principal, err error) {
	claim := api.Identity{Role: caller.Role, Name: caller.ID, Cluster: caller.Hello.Cluster, Datasource: caller.Hello.Address}
	if caller.Identity != nil { // its settings may be what is wrong
		claim = *caller.Identity
	}
	r.noteRefusal(claim, err, caller.Identity != nil && claim.Role == api.RoleProxy && caller.Role == api.RoleNode)
}

// noteRefusal keeps only the names that have a valid key, so strangers cannot fill the memory.
func (r *Registrar) noteRefusal(claim api.Identity, err error, asNode bool) {
	code, reason := api.CodeOf(err)
	if !slices.Contains([]api.Code{api.Forbidden, api.PlainRefused, api.ForeignIdentity, api.Revoked, api.IdentityExpired, api.BadJoinToken, api.Conflict}, code) {
		return
	}
	claimed := fsm.Credential{Role: claim.Role, Name: claim.Name, Cluster: claim.Cluster, Datasource: claim.Datasource, Node: claim.Node}
	v := r.view.Load()
	r.inTerm(func(t *leading) {
		for _, n := range namesOf(&claimed) {
			if len(v.valid[n]) == 0 {
				continue
			}
			if t.refused == nil {
				t.refused = map[name]refusal{}
			}
			t.refused[n] = refusal{text(clip.Head(reason, maxReason)), time.Now(), asNode}
		}
	})
}

// turnedAway finds the enrolled daemons that are absent while the leader refuses a caller of their name. Anybody can claim a
// name, so a refusal says nothing of a daemon that follows the roster.
func (r *Registrar) turnedAway(v *view, daemons []daemon) (list []api.Finding) {
	r.inTerm(func(t *leading) {
		if time.Since(t.since) < confirmTime {
			return
		}
		present := func(c *fsm.Credential) bool { return time.Since(t.confirmed[c.Key].at) < 2*pollTime }
		for _, d := range daemons {
			switch last := t.refused[d.name]; {
			case time.Since(last.at) >= refusalMemory || !v.linked(d.name):
			case last.asNode && !slices.ContainsFunc(v.valid[d.name], func(c *fsm.Credential) bool { return c.Node }):
				list = append(list, finding.TrustLockedOut.About(d.id, "the relay port of %s serves nobody, because its certificate does not make it a node", describe(d.identity)).
					Advise("Run `zeroctl setup --relay` on its host, or give it a token of `zeroctl trust token proxy %s --node --replace`.", d.id))
			case !last.asNode && !slices.ContainsFunc(v.valid[d.name], present):
				list = append(list, finding.TrustLockedOut.About(d.id, "%s is away, and the keepers refuse a caller in its place: %s", describe(d.identity), last.reason).
					Advise("If that host's log has the same refusal, follow its text."))
			}
		}
	})
	return list
}
