package incident

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Work is what is done on purpose. The Raft log stores the values, so append only.
type Work uint16

// The subject of a Switchover is its old primary, and that of an Election is "cluster".
const (
	ServerStop Work = 1 << iota
	AgentStop
	KeeperStop
	ProxyStop
	Join
	Clone
	Reload
	Switchover
	Election
)

var workWords = map[Work]string{
	ServerStop: "a clean stop of its server", AgentStop: "a clean stop of its agent", KeeperStop: "a clean stop of its keeper",
	ProxyStop: "a clean stop of its proxy", Join: "its server joins a host group", Clone: "a clone of its server",
	Reload: "a reload of its proxy", Switchover: "a switchover", Election: "a new leader collects the first heartbeats",
}

const (
	// returnPause is the time for a new agent to get its lease, and for heartbeats to show the roles after a switchover.
	returnPause = 2 * time.Second
	// settleTime is the time for the other hosts to try their connections again. DNS may give a pod's old address that long.
	settleTime = 30 * time.Second
)

// explains reports whether an absence accounts for a finding.
func (fl Fleet) explains(a fsm.Absence, f api.Finding) bool {
	c := classOf(f)
	brokenApplier := finding.Kind(f.Kind) == finding.ReplicationBroken && fl.Stuck[f.Subject]
	if c.by&Work(a.Work) == 0 || f.StopsWrites || brokenApplier || fl.Now.UnixNano() >= a.Deadline {
		return false
	}
	return c.span.includes(a, fl.Now) && fl.concerns(a, f) && !slices.Contains(a.Before, identity(f))
}

func (s span) includes(a fsm.Absence, now time.Time) bool {
	away, back := a.Back == 0, now.Sub(time.Unix(0, a.Back))
	switch s {
	case whileAway:
		return away
	case onReturn:
		return !away && back < returnPause
	case whileSettling:
		return away || back < settleTime
	default:
		return true
	}
}

// concerns reports whether a finding is about the subject of an absence, or about something that needs this subject.
func (fl Fleet) concerns(a fsm.Absence, f api.Finding) bool {
	c, g := classOf(f), fl.Groups[f.Group]
	member := slices.Contains(g.Servers, a.Subject) || slices.Contains(g.Proxies, a.Subject)
	switch {
	case Work(a.Work) == Election:
		return !c.gone || fl.Unheard[f.Subject]
	case c.anchor == inGroup:
		return member || f.Group == ""
	case Work(a.Work) == Switchover:
		return member
	}
	return f.Subject == a.Subject || slices.Equal(f.Peers, []string{a.Subject})
}

// announce turns the findings that absences explain into notes, and adds the note of each host. While a group takes no writes, all its
// findings keep their severity. After an unannounced loss, those about the whole group do.
func (fl Fleet) announce(list []api.Finding) []api.Finding {
	by := make([]int, len(list)) // the absence that explains each finding, or -1
	stopped, lost := map[string]bool{}, map[string]bool{}
	for i, f := range list {
		by[i] = -1
		if f.Severity == api.SeverityNote {
			list[i].StopsWrites = f.StopsWrites && fl.Groups[f.Group].stopsWrites(f, true)
			continue
		}
		g, c := fl.Groups[f.Group], classOf(f)
		if f.Group == "" || g.Announces {
			by[i] = slices.IndexFunc(fl.Absences, func(a fsm.Absence) bool { return fl.explains(a, f) })
		}
		stops := f.StopsWrites || c.stops && by[i] < 0 || c.gone && g.Unwritable
		list[i].StopsWrites = g.stopsWrites(f, stops)
		if f.Group != "" {
			stopped[f.Group] = stopped[f.Group] || stops || g.Unwritable
			lost[f.Group] = lost[f.Group] || c.gone && by[i] < 0
		}
	}
	used := map[int]bool{}
	for i, f := range list {
		if by[i] < 0 || stopped[f.Group] || lost[f.Group] && classOf(f).anchor == inGroup {
			continue
		}
		a := fl.Absences[by[i]]
		used[by[i]] = true
		f.Incident = keyOf(fl.host(a.Subject))
		list[i] = finding.Announced(f, time.Unix(0, a.Deadline))
	}
	return append(list, fl.notes(used)...)
}

// notes returns one note for each host that is still away, or whose absence explains a finding.
func (fl Fleet) notes(used map[int]bool) (list []api.Finding) {
	byHost, shown := map[string][]fsm.Absence{}, map[string]bool{}
	for i, a := range fl.Absences {
		if host := fl.host(a.Subject); fl.Now.UnixNano() < a.Deadline {
			byHost[host] = append(byHost[host], a)
			away := a.Back == 0 && Work(a.Work)&(Reload|Election) == 0 // those two take nothing away
			shown[host] = shown[host] || used[i] || away
		}
	}
	for _, host := range slices.Sorted(maps.Keys(byHost)) {
		if shown[host] {
			list = append(list, fl.note(host, byHost[host]))
		}
	}
	return list
}

func (fl Fleet) note(host string, absences []fsm.Absence) api.Finding {
	var words, keepers []string
	since, deadline, group := absences[0].Since, absences[0].Deadline, fl.groupOf(absences[0].Subject)
	for _, a := range absences {
		since, deadline = min(since, a.Since), max(deadline, a.Deadline)
		words = append(words, workWords[Work(a.Work)])
		if Work(a.Work) == KeeperStop {
			keepers = append(keepers, fl.Keepers[a.Subject])
		}
		if fl.groupOf(a.Subject) != group {
			group = ""
		}
	}
	until := time.Unix(0, deadline).UTC().Truncate(time.Second)
	f := finding.AnnouncedWork.About(host, "%s has announced work until %s at the latest: %s", host, until.Format(time.RFC3339), strings.Join(slices.Compact(words), ", "))
	f.Group, f.Incident, f.Peers = group, keyOf(host), keepers
	f.Since, f.Deadline = time.Unix(0, since).UTC().Truncate(time.Second), until
	return f
}

// groupOf returns the host group of a server, or "".
func (fl Fleet) groupOf(subject string) string {
	for name, g := range fl.Groups {
		if slices.Contains(g.Servers, subject) {
			return name
		}
	}
	return ""
}

// Dated returns an absence with the findings of list that it could explain, but that are older. With too many of them the absence
// explains nothing. Neither does a clone that repairs something, because that trouble lasts until the clone has ended.
func (fl Fleet) Dated(a fsm.Absence, list []api.Finding) fsm.Absence {
	for _, f := range list {
		older := f.Severity != api.SeverityNote && !f.Since.IsZero() && time.Unix(0, a.Since).Sub(f.Since) >= established
		if older && classOf(f).by&Work(a.Work) != 0 && fl.concerns(a, f) {
			a.Before = append(a.Before, identity(f))
		}
	}
	if len(a.Before) > fsm.MaxAbsenceFindings || len(a.Before) > 0 && Work(a.Work) == Clone {
		a.Before, a.Deadline = nil, a.Since
	}
	return a
}
