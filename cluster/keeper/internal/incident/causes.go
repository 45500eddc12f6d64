package incident

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// lateCause is how much later than its consequence a cause may be found. Most causes wait for an agent's next rehearsal.
const lateCause = time.Minute

var namedAsCause = func() map[finding.Kind]bool {
	named := map[finding.Kind]bool{}
	for _, c := range classes {
		for _, kind := range c.causes {
			named[kind] = true
		}
	}
	return named
}()

// followCauses moves findings into the incident of the fault that their rows name as a cause. A host's findings all follow the one
// that stands highest in the table, so a full disk explains a server that is down, but not the loss of its host.
func (b blame) followCauses(list []api.Finding) {
	var faults []api.Finding          // that stand higher than the present finding, with their final keys
	heads := map[string]api.Finding{} // by host
	for _, i := range causesFirst(list) {
		f, host := list[i], b.hostOf(list[i])
		head, known := heads[host]
		if !known || host == "" {
			head, heads[host] = f, f
		}
		if head.Severity == api.SeverityNote {
			continue
		}
		causes := func(fault api.Finding) bool {
			return b.bringsAbout(fault, head) && fault.Since.Sub(f.Since) <= lateCause
		}
		if at := slices.IndexFunc(faults, causes); at >= 0 {
			list[i].Incident = faults[at].Incident
		}
		if namedAsCause[finding.Kind(f.Kind)] && b.isFault(f) {
			faults = append(faults, list[i])
		}
	}
}

// causesFirst returns the indexes of the findings that no work explains, in the table's order, and with the notes last.
func causesFirst(list []api.Finding) (order []int) {
	for i, f := range list {
		if f.Deadline.IsZero() {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order, func(i, j int) int {
		return cmp.Or(rankOf(list[i])-rankOf(list[j]), list[i].Since.Compare(list[j].Since))
	})
	return order
}

// rankOf is lower for a cause than for its consequences. A note ranks after all other findings.
func rankOf(f api.Finding) int {
	if f.Severity == api.SeverityNote {
		return classOf(f).rank + len(classByKind)
	}
	return classOf(f).rank
}

// isFault reports whether a finding can cause others. An early warning, as of a disk that is filling up, cannot.
func (b blame) isFault(f api.Finding) bool {
	if f.Severity != api.SeverityWarning {
		return f.Severity == api.SeverityCritical
	}
	usual, _ := Weigh(finding.Kind(f.Kind).New(""), b.Groups[f.Group].Apart[f.Subject])
	return usual.Severity != api.SeverityCritical
}

// bringsAbout reports whether a fault is of a kind that causes f, and is where it can do so.
func (b blame) bringsAbout(fault, f api.Finding) bool {
	c, g := classOf(f), b.Groups[fault.Group]
	listed, sameGroup := slices.Contains(c.causes, finding.Kind(fault.Kind)), f.Group != "" && f.Group == fault.Group
	switch {
	case c.replicated && classOf(fault).replicated:
		return sameGroup && (listed || fault.Kind == f.Kind)
	case !listed:
		return false
	case c.viaPrimary:
		onPrimary := fault.Subject == g.Primary || classOf(fault).anchor == atPrimary
		return onPrimary && (sameGroup || slices.Contains(g.Proxies, f.Subject))
	}
	host, place := b.hostOf(f), b.host(fault.Subject)
	if ofGroup := f.Subject == f.Group || c.anchor == inGroup && c.stops; ofGroup && host == "" {
		return sameGroup
	}
	return place == host || place == b.host(f.Subject) || slices.Contains(f.Peers, fault.Subject)
}
