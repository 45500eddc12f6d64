package keyrotation

import (
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

const (
	// patience is how long a rotation may wait for somebody before that is a finding.
	patience = 10 * time.Minute
	maxNamed = 10
)

// Findings reports a lost CA key, rotations that do not end, and certificates that expire. Only the leader has the daemons' reports.
func (r *Rotator) Findings(state *fsm.State) (list []api.Finding) {
	row, now := state.Trust(), r.env.Now()
	if row == nil {
		return nil
	}
	r.mu.Lock()
	missing := r.missing
	r.mu.Unlock()
	if missing != "" && r.env.Trust.Authority() == nil && r.env.Leads() == nil {
		list = append(list, finding.TrustNoCAKey.About(finding.Cluster,
			"the leader lacks the CA's key (%s): the links work, but no host can enrol and no key is rotated", missing))
	}
	if behind := r.withOldCA(state); len(behind) > 0 {
		f := finding.TrustCAWaits.About(finding.Cluster, "the old CA stays trusted until these have confirmed the new one: %s", names(behind))
		if now.Sub(time.Unix(0, row.Replacing)).Abs() < patience || onlyLocal(behind) {
			f.Severity = api.SeverityNote
		}
		list = append(list, f.With(finding.Zeroctl("trust", "rotation")))
	}
	credentials := state.Credentials()
	for _, c := range credentials {
		if !c.Valid(now.UnixNano()) || c.Accounts != "" {
			continue
		}
		since, problem := time.Unix(0, c.Due), r.problem(c.Key)
		switch {
		case problem != "":
			list = append(list, finding.TrustRotationFailed.About(subjectOf(c), "%s has a fault in the files of its identity, and its links still work: %s", subjectOf(c), problem))
		case c.Due != 0 && len(row.Authorities) == 1 && now.Sub(since).Abs() > patience:
			list = append(list, finding.TrustRotationFailed.About(subjectOf(c), "%s was asked for a new key at %s, and has confirmed none: its old key works",
				subjectOf(c), since.UTC().Format(time.RFC3339)))
		}
	}
	return append(list, r.dates.findings(credentials, now, r.env.Trust.External())...)
}

func subjectOf(c *fsm.Credential) string {
	if c.Cluster != "" {
		return c.Role + " " + c.Name + " of " + c.Cluster
	}
	return c.Role + " " + c.Name
}

func names(list []api.Straggler) string {
	var out []string
	for _, s := range list[:min(len(list), maxNamed)] {
		out = append(out, s.Role+" "+s.Name)
	}
	if len(list) > maxNamed {
		out = append(out, "and more")
	}
	return strings.Join(out, ", ")
}
