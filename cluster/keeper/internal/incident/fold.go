package incident

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// established is the age from which a finding is no consequence of what happens next.
const established = 5 * time.Second

// Fold returns all findings with their incidents, and a note for each host with announced work. The most severe come first.
func Fold(found []api.Finding, fl Fleet) []api.Finding {
	list := fl.announce(slices.Clone(found))
	b := newBlame(fl, list)
	earlier := map[string]string{}
	for _, f := range fl.Earlier {
		if f.Deadline.IsZero() {
			earlier[identity(f)] = f.Incident
		}
	}
	for i, f := range list {
		host, was := b.hostOf(f), earlier[identity(f)]
		keeps := was != "" && (host == "" || fl.Now.Sub(f.Since) >= established)
		switch {
		case !f.Deadline.IsZero(): // it has the key of its work
		case keeps:
			list[i].Incident = was
		case host != "":
			list[i].Incident = keyOf(host)
		default:
			list[i].Incident = identity(f)
		}
	}
	b.followCauses(list)
	markCauses(list)
	finding.Sort(list)
	return list
}

// markCauses leaves one cause in each incident. A note is the cause only among notes.
func markCauses(list []api.Finding) {
	causes := map[string]int{}
	for i, f := range list {
		if best, seen := causes[f.Incident]; !seen || rankOf(f) < rankOf(list[best]) {
			causes[f.Incident] = i
		}
	}
	for i, f := range list {
		list[i].Consequence = causes[f.Incident] != i
	}
}

// The degrees of a host's trouble.
const (
	ailing = iota + 1
	gone
)

// blame finds the host at fault.
type blame struct {
	Fleet
	trouble   map[string]int
	cut       map[string]map[string]bool // the hosts between which a connection fails
	primaries map[string]bool
}

func newBlame(fl Fleet, list []api.Finding) blame {
	b := blame{Fleet: fl, trouble: map[string]int{}, cut: map[string]map[string]bool{}, primaries: map[string]bool{}}
	for _, g := range fl.Groups {
		b.primaries[fl.host(g.Primary)] = true
	}
	for _, f := range list {
		switch c := classOf(f); {
		case f.Severity == api.SeverityNote:
		case c.gone:
			b.trouble[b.hostOf(f)] = gone
		case c.anchor == atEitherEnd:
			for _, peer := range b.otherEnds(f) {
				b.noteCut(fl.host(f.Subject), peer)
				b.noteCut(peer, fl.host(f.Subject))
			}
		}
	}
	for _, f := range list {
		if at := classOf(f).anchor; f.Severity != api.SeverityNote && (at == atSubject || at == atEitherEnd) {
			host := b.hostOf(f)
			b.trouble[host] = max(b.trouble[host], ailing)
		}
	}
	return b
}

func (b blame) noteCut(from, to string) {
	if b.cut[from] == nil {
		b.cut[from] = map[string]bool{}
	}
	b.cut[from][to] = true
}

// otherEnds returns the hosts of a finding's peers, without that of its subject.
func (b blame) otherEnds(f api.Finding) (hosts []string) {
	for _, peer := range f.Peers {
		if host := b.host(peer); host != b.host(f.Subject) {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// hostOf returns the host to whose incident a finding belongs, or "".
func (b blame) hostOf(f api.Finding) string {
	g := b.Groups[f.Group]
	switch classOf(f).anchor {
	case atSubject:
		return b.host(f.Subject)
	case atPrimary:
		return b.host(g.Primary)
	case atOldPrimary:
		return b.host(g.Failed)
	case atEitherEnd:
		return b.faultyEnd(f)
	case atTroubled:
		return b.worst([]string{f.Subject})
	case inGroup:
		return cmp.Or(b.host(g.Leaving), b.worst(append([]string{f.Subject}, g.Servers...)), b.worst(g.Proxies))
	default:
		return ""
	}
}

// worst returns the host in most trouble among those of the subjects, or "" if none has any.
func (b blame) worst(subjects []string) (worst string) {
	most := 0
	for _, subject := range subjects {
		if host := b.host(subject); b.trouble[host] > most {
			worst, most = host, b.trouble[host]
		}
	}
	return worst
}

// faultyEnd chooses between the ends of a failed connection. Both directions of one link get the same answer.
func (b blame) faultyEnd(f api.Finding) string {
	own, others := b.host(f.Subject), b.otherEnds(f)
	switch {
	case f.Subject == f.Group: // a group is on no host
		return b.worst(f.Peers)
	case len(others) != 1 || b.trouble[own] == gone:
		return own
	}
	other := others[0]
	leaving := b.host(b.Groups[f.Group].Leaving)
	switch more := len(b.cut[other]) - len(b.cut[own]); {
	case b.trouble[other] == gone, other == leaving, more > 0:
		return other
	case own == leaving, more < 0:
		return own
	case b.primaries[own] == b.primaries[other]:
		return max(own, other)
	case b.primaries[own]:
		return other
	}
	return own
}
