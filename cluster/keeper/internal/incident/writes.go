package incident

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

const (
	// quietAfter is how long a primary that turns clients away must have committed nothing, before its writes count as stopped.
	quietAfter = 10 * time.Second
	// ackPatience is the longest ordinary wait for a replica's acknowledgement.
	ackPatience = time.Second
	// stallReportedAfter is how long commits have stood still when an agent says so.
	stallReportedAfter = 5 * time.Second
	// spareConnections covers the connections that the proxies leave free on a full server.
	spareConnections = 16
)

// Reports is what a host group's primary and proxies have last said.
type Reports struct {
	Group   *fsm.HostGroup
	Primary *api.AgentHeartbeatRequest // nil without a fresh heartbeat
	Proxies []ProxyReport

	Agentless      bool // the primary has no agent, as during an adoption
	PrimaryGone    bool // the evidence suffices for a failover
	Unacknowledged bool // commits need a replica, and all are down
	Switchover     bool // a planned switch is within its time for holding writes
	AddressUnheld  bool // no proxy holds the service address
	NoSiteWrites   bool // this is a standby, and the other site is not known to take writes
}

// ProxyReport is one process of a proxy.
type ProxyReport struct {
	Up   bool
	Beat *api.ProxyHeartbeatRequest // nil without a fresh heartbeat
	// Extra marks a proxy on an application's host, or an old process after a reload. Only its commits count.
	Extra bool
}

// Flow says whether a client could write.
type Flow uint8

// Writes Pass also in an idle group, and at a standby, whose clients write elsewhere.
const (
	Unknown Flow = iota
	Pass
	Stopped
)

// Writes is what a writer would see.
type Writes struct {
	Flow             Flow
	Why              string        // with Pass, what hinders some clients, or ""
	Lasted           time.Duration // at least, if the server has timed a stop
	Serving, Proxies int
}

// Witness judges the writes of one host group, look after look. The zero value is ready.
type Witness struct {
	first     time.Time // look
	position  string    // of the primary's binary log
	committed time.Time // when that last changed
	errors    uint64    // that the proxies' clients have got
	failed    time.Time // when those last rose
}

// Look judges the present reports. It writes nothing to the server, so an absence of commits alone proves nothing.
func (w *Witness) Look(r Reports, now time.Time) Writes {
	w.follow(r, now)
	ways := r.routes()
	seen := Writes{Flow: Stopped, Serving: ways.open, Proxies: ways.all}
	commits := now.Sub(w.committed) < quietAfter
	closed, stopped := r.closed(), cmp.Or(r.primaryStop(), ways.stop())
	hindrance, doubt := r.hindrance(ways, now.Sub(w.failed) < quietAfter), r.doubt(ways, commits)
	switch {
	case closed != "":
		seen.Why = closed
	case !r.Group.Site.Writes():
		seen.Flow = Pass
	case r.Switchover && !r.Group.Open():
		seen.Flow, seen.Why = Unknown, "a switchover is under way"
	case r.Primary != nil && has(r.Primary.Findings, finding.CommitsStalled):
		seen.Why, seen.Lasted = "the commits of its primary stand still", stallReportedAfter
	case stopped != "":
		seen.Why = stopped
	case hindrance != "" && commits:
		seen.Flow, seen.Why = Pass, hindrance
	case hindrance != "" && (r.Primary == nil || now.Sub(w.first) < quietAfter):
		seen.Flow, seen.Why = Unknown, hindrance
	case hindrance != "":
		seen.Why = hindrance + ", and nothing is committed"
	case doubt != "":
		seen.Flow, seen.Why = Unknown, doubt
	default:
		seen.Flow = Pass
	}
	return seen
}

func (w *Witness) follow(r Reports, now time.Time) {
	w.first = cmp.Or(w.first, now)
	if r.Primary != nil && r.Primary.Position != "" {
		if w.position != "" && w.position != r.Primary.Position {
			w.committed = now
		}
		w.position = r.Primary.Position
	}
	var errors uint64
	for _, p := range r.Proxies {
		if p.Beat != nil {
			errors += p.Beat.Statements[r.Group.Name].Errors
		}
	}
	if w.errors > 0 && errors > w.errors {
		w.failed = now
	}
	w.errors = errors
}

// closed says why the keepers let nobody write, or returns "".
func (r Reports) closed() string {
	switch g := r.Group; {
	case g.Site.Role == fsm.SiteFrozen:
		return "it serves no client at this site, because the other site was promoted"
	case r.NoSiteWrites:
		return "it is read-only here, and the other site is not known to take any"
	case !g.Site.Writes():
	case g.IsFrozen():
		return "it is frozen"
	case g.Rewind.Holds():
		return "an in-place recovery holds them"
	}
	return ""
}

// primaryStop says why the primary commits nothing, or returns "".
func (r Reports) primaryStop() string {
	const unacknowledged = "no replica acknowledges its commits"
	p := r.Primary
	switch {
	case r.PrimaryGone, p != nil && p.Dead:
		return "its primary is down"
	case r.Unacknowledged:
		return unacknowledged
	case !r.Group.Open():
		return "a switch holds them"
	case p == nil:
		return ""
	case p.Empty:
		return "its primary is empty"
	case p.MySQL.Status != 1:
		return "" // the proxies tell whether it fails only its agent
	case p.ReadOnly:
		return "its primary is read-only"
	}
	waits := p.SemiSync.Waiting > 0 && p.SemiSync.WaitMS >= ackPatience.Milliseconds()
	wouldWait := p.SemiSync.Managed && p.SemiSync.Source && p.SemiSync.Clients == 0 && !r.Group.MayDegrade()
	if waits || wouldWait {
		return unacknowledged
	}
	return ""
}

// hindrance names what stops some clients, or returns "". Others may still write, such as those that are connected already.
func (r Reports) hindrance(ways routes, statementsFail bool) string {
	p := r.Primary
	global := func(h api.LockHolder) bool { return h.Lock == api.LockGlobal }
	switch {
	case r.AddressUnheld:
		return "no host holds the virtual IP"
	case ways.open == 0 && ways.usersRefused > 0:
		return "no user of the proxies can log in"
	case ways.allBlocked():
		return ways.why
	case p == nil:
	case ways.full+ways.probesRefused > 0 && isFull(p):
		return "its primary refuses new clients at max_connections"
	case p.Locks != nil && slices.ContainsFunc(p.Locks.Holders, global):
		return "statements wait for a global lock"
	case statementsFail && p.Rehearsal != nil && has(p.Rehearsal.Findings, finding.ServerDisk):
		return "statements fail while the disk of its primary is full"
	}
	return ""
}

// doubt names the report that is missing, or returns "".
func (r Reports) doubt(ways routes, commits bool) string {
	switch {
	case ways.all > 0 && ways.open == 0 && !commits:
		return "no proxy reports a login to its primary"
	case r.Agentless:
	case r.Primary == nil:
		return "the agent of its primary is silent"
	case r.Primary.MySQL.Status != 1:
		return "its primary does not answer its agent"
	}
	return ""
}

func isFull(server *api.AgentHeartbeatRequest) bool {
	if server.Clients == nil {
		return false
	}
	most, err := strconv.Atoi(server.Clients.Settings["max_connections"])
	return err == nil && server.MySQL.Connected+spareConnections >= most
}

func has(list []api.Finding, kind finding.Kind) bool {
	return slices.ContainsFunc(list, func(f api.Finding) bool { return f.Kind == string(kind) })
}
