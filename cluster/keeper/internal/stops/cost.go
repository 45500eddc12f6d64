package stops

import "github.com/zerokeeper/zero/transport/api"

// Level orders the costs of a stop.
type Level int

// The levels, the cheapest first.
const (
	Nothing     Level = iota // the server does not acknowledge commits
	Redundancy               // writes go on with fewer copies
	RunningWork              // a clone or a backup fails
	Writes                   // writes wait for the server's return
)

// Cost is the worst that follows from the stop of one server.
type Cost struct {
	Level Level
	Last  bool   // it is the only replica that acknowledges commits and keeps running
	Text  string // for an operator
}

// Cost says what the clean stop of one of the group's servers would cost now.
func (g Group) Cost(address string) Cost {
	cost := g.ofReplica(address)
	if address == g.Primary() {
		cost = g.ofPrimary()
	}
	for _, j := range g.jobs() {
		needed := j.Address == address || j.Donor == address
		if needed && table[j.Work][HostStop] == cancels {
			_, fact, _ := j.words(g.HostGroup)
			cost.Level = max(cost.Level, RunningWork)
			cost.Text += "; " + fact + ", and would fail"
		}
	}
	return cost
}

func (g Group) isLast(address string) bool { return g.Acknowledges(address) && !g.Relieved(address) }

func (g Group) ofReplica(address string) Cost {
	switch {
	case !g.Acknowledges(address):
		return Cost{Level: Nothing, Text: "writes do not depend on " + address}
	case g.Relieved(address):
		return Cost{Level: Redundancy, Text: "another replica acknowledges while " + address + " is away"}
	case g.CommitsWait():
		return Cost{Level: Writes, Last: true, Text: "only " + address + " acknowledges commits, so writes wait while it is away"}
	}
	return Cost{Level: Redundancy, Last: true, Text: "only " + address + " acknowledges commits, so writes are on the primary alone while it is away"}
}

func (g Group) ofPrimary() Cost {
	stopped := func(why string) Cost {
		return Cost{Level: Writes, Text: why + ", so writes wait while " + g.Primary() + " is away"}
	}
	switch remaining := len(g.Remaining()); {
	case remaining == 0:
		return stopped("no replica can take over")
	case !g.Settings.AutoFailover || !g.Settings.EnableSwitch:
		return stopped("automatic failover is off")
	case remaining == 1 && g.NeedsReplica():
		return stopped("no replica would be left to acknowledge commits")
	}
	return Cost{Level: Redundancy, Text: "a replica takes over from " + g.Primary()}
}

// NeedsReplica reports whether the group's policy lets no primary commit without a replica.
func (g Group) NeedsReplica() bool { return !g.MayDegrade() && !g.AwaitsFirstReplica() }

// CommitsWait reports whether the present primary's commits wait for as long as no replica acknowledges.
func (g Group) CommitsWait() bool {
	if p := g.Servers[g.Primary()]; p.answers() {
		return p.SemiSync.Source && !g.MayDegrade()
	}
	return g.NeedsReplica()
}

// Explain adds the cost to a refusal that concerns the last replica. It keeps the error's code, and nil.
func (c Cost) Explain(refusal error) error {
	if refusal == nil || !c.Last {
		return refusal
	}
	code, text := api.CodeOf(refusal)
	return api.Errorf(code, "%s; %s", text, c.Text)
}
