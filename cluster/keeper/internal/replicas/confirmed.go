package replicas

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/control"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// The proxies report the position up to which clients got an OK (R39). It stays apart from the replicas' marks, because those
// are compared with heartbeats, and a busy proxy's heartbeat is often ahead of every replica's.

// clientsOf begins the name under which fsm.HostGroup.Received stores the confirmed position. The era follows.
const clientsOf = "the clients of era "

func isClients(m fsm.Received) bool { return strings.HasPrefix(m.Address, clientsOf) }

// Era names the history in which a confirmed position counts. It changes with every commit of a switch or a rewind, with every
// reign and every thaw, and when a removed group returns. So a proxy that was away meanwhile reports a position that nobody uses.
func Era(state *fsm.State, g *fsm.HostGroup) string {
	return fmt.Sprintf("%.8s.%d.%d.%d%s", state.ClusterID(), g.Decided, g.Committed, g.Reign, g.Flavor)
}

// confirmations holds what the proxies have reported to this leader.
type confirmations struct {
	mu sync.Mutex
	of map[string]confirmation // by host group
}

// confirmation is a group's confirmed position in one era.
type confirmation struct {
	era      string
	position gtid.Set
}

func (c *confirmations) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.of = map[string]confirmation{}
}

// Unchecked says why a proxy's report may lack a commit that it has confirmed, or returns "".
func Unchecked(state *fsm.State, g *fsm.HostGroup, report api.Confirmed) string {
	switch {
	case report.Era == "":
		return "it reports no position"
	case report.Era != Era(state, g):
		return "its position is of an earlier history"
	case !fits(g, position.Read(report.Position)):
		return "its position cannot be compared"
	case report.Partial:
		return "the server did not tell the GTID of its last commit"
	}
	return ""
}

// fits reports whether a set can be compared with a group's servers, and stored.
func fits(g *fsm.HostGroup, set gtid.Set) bool {
	return set.Empty() || set.Err() == nil && set.IsMySQL() == g.IsMySQL() && len(set.String()) <= position.Limit(len(g.Datasources))
}

// NoteConfirmed takes the report of a proxy of the given cluster. It ignores one that cannot be used, which must refuse nothing.
func (r *Record) NoteConfirmed(cluster, group string, report api.Confirmed) {
	r.confirmations.mu.Lock()
	defer r.confirmations.mu.Unlock()
	state := r.Env.Store.State() // under the lock, so that a slow caller cannot bring an earlier era back
	g := state.Group(group)
	if g == nil || g.Cluster != cluster || report.Era != Era(state, g) {
		return
	}
	all := position.Read(report.Position)
	if known := r.confirmations.of[group]; known.era == report.Era {
		all = known.position.Union(all)
	}
	if fits(g, all) {
		r.confirmations.of[group] = confirmation{report.Era, all}
	}
}

// confirmed unites the reports and the record.
func (r *Record) confirmed(g *fsm.HostGroup) confirmation {
	c := confirmation{era: Era(r.Env.Store.State(), g)}
	if control.NoMarks {
		return c
	}
	if i := slices.IndexFunc(g.Received, func(m fsm.Received) bool { return m.Address == clientsOf+c.era }); i >= 0 {
		c.position = position.Read(g.Received[i].Position)
	}
	r.confirmations.mu.Lock()
	defer r.confirmations.mu.Unlock()
	if known := r.confirmations.of[g.Name]; known.era == c.era {
		c.position = c.position.Union(known.position)
	}
	return c
}

// Confirmed returns a group's era, and the position up to which any proxy is known to have confirmed commits in it.
func (r *Record) Confirmed(g *fsm.HostGroup) api.Confirmed {
	c := r.confirmed(g)
	return api.Confirmed{Era: c.era, Position: c.position.String()}
}

// WithConfirmed adds the confirmed position to marks that are about to be stored for the next leader.
func (r *Record) WithConfirmed(g *fsm.HostGroup, marks []fsm.Received) []fsm.Received {
	c := r.confirmed(g)
	return AddMark(slices.DeleteFunc(slices.Clone(marks), isClients), clientsOf+c.era, c.position)
}

// LacksConfirmed names the transactions of a confirmed position that are not in the set has, or returns "".
func LacksConfirmed(confirmed string, has gtid.Set) string {
	want := position.Read(confirmed)
	if want.Empty() || has.Covers(want) {
		return ""
	}
	if want.IsMySQL() || has.Err() != nil {
		return shortBy(has, want)
	}
	return fmt.Sprintf("%s (up to %s)", shortBy(has, want), want.Minus(has))
}

// owesClients reports whether a restarted primary must have the confirmed position. It need not where commits may wait for no
// replica: no failover could bring them back, so holding the primary would only add an outage to the loss.
// A primary that writes alone must have it, because its group gives up no commit without an operator (R44).
func owesClients(g *fsm.HostGroup) bool {
	return g.KeepsWrites()
}

// proxiesSince looks for proxies that have not reported since the primary's previous process ended, which was at least so
// long ago. due are those whose next heartbeat is not late yet. unchecked are the others, and those with an unusable report.
func (r *Record) proxiesSince(g *fsm.HostGroup, ago time.Duration) (due, unchecked []string) {
	state := r.Env.Store.State()
	for _, p := range state.AllProxies(g.Cluster) {
		beat := r.Presence.Proxy(p)
		report, reports := beat.Confirmed[g.Name]
		switch outdated := !beat.Heard || beat.Age > ago; {
		case p.Status == fsm.StatusUnreg:
		case outdated && p.Status == fsm.StatusUp && (reports || !beat.Heard) && beat.Age < r.Times.HeartbeatInterval*3/2:
			due = append(due, p.ID)
		case outdated || Unchecked(state, g, report) != "":
			unchecked = append(unchecked, p.ID)
		}
	}
	return due, unchecked
}

// agedConfirmation is a confirmed position, and when it was read.
type agedConfirmation struct {
	confirmation
	at time.Time
}

// endLostConfirmed records what confirmedGone finds. A later round repeats a failed attempt.
func (r *Record) endLostConfirmed(ctx context.Context, term uint64, group string, aged map[string]agedConfirmation) {
	g := r.Env.Store.State().Group(group)
	if g == nil || g.Removed {
		return
	}
	change := r.confirmedGone(ctx, g, aged)
	if change == nil {
		return
	}
	r.Env.Log.Error("confirmed commits are missing on the primary", "group", group, "what", change.Why)
	attempt, cancel := context.WithTimeout(ctx, r.Times.CallTimeout)
	defer cancel()
	err := r.recordLoss(attempt, g, change.Why, owesClients(g)) // first, because the new reign ends the evidence
	if err == nil {
		err = propose.InTerm(attempt, r.Env, term, change)
	}
	if err != nil && ctx.Err() == nil {
		r.Env.Log.Warn("the loss of confirmed commits cannot be recorded", "group", group, "error", err)
	}
}

// writablePosition asks the primary for its position. That is unknown unless the server is writable afterwards, because it
// may just have restarted.
func (r *Record) writablePosition(ctx context.Context, primary string) gtid.Set {
	ctx, cancel := context.WithTimeout(ctx, restartAsking)
	defer cancel()
	var log api.Binlog
	if err := r.Connections.OrderAgent(ctx, primary, api.BinlogFetch, nil, api.BinlogFetchRequest{Role: api.BinlogMaster}, &log); err != nil {
		return gtid.Unknown(err)
	}
	var server api.AgentState
	if err := r.Connections.OrderAgent(ctx, primary, api.StateFetch, nil, api.StateFetchRequest{}, &server); err != nil || server.ReadOnly || !server.Alive {
		return gtid.Unknown(err)
	}
	return position.OfPrimary(log.GTIDBinlogPos, log.GTIDSlavePos)
}

// confirmedGone begins a reign when a writable primary lacks confirmed commits. It has opened without them where the policy
// allows that, or before a silent proxy's report, or its history was deleted. The position could only refuse every later switch.
// A position is compared when it is a lease old, and the primary is then asked, because its heartbeats lag behind the proxies'.
func (r *Record) confirmedGone(ctx context.Context, g *fsm.HostGroup, aged map[string]agedConfirmation) *fsm.BeginReign {
	old := aged[g.Name]
	if time.Since(old.at) < r.Times.Lease {
		return nil
	}
	now := r.confirmed(g)
	aged[g.Name] = agedConfirmation{now, time.Now()}
	primary := g.Primary()
	beat := r.Presence.Agent(primary)
	admitted := beat.Restart == nil && beat.Started != 0 && beat.Committed == g.Committed
	writable := beat.Answers() && !beat.ReadOnly && admitted && g.Open() && g.OpenSwitch == ""
	owesShutdown := g.Shutdown.Position != "" && len(g.Datasources) > 1 // R32: a new reign would forget that
	if old.era != now.era || !writable || owesShutdown || lasting(beat.AgentHeartbeatRequest).Covers(old.position) {
		return nil
	}
	if last := r.highestPositions.last(primary); r.viewRecord(r.Env.Store.State(), g).historyDeleted(last) != nil {
		return nil // that reign ends the replicas' marks too
	}
	has := r.writablePosition(ctx, primary)
	lacks := LacksConfirmed(old.position.String(), has)
	if has.Err() != nil || lacks == "" || Storable(r.Env, fsm.Received{Address: primary}) == nil {
		return nil
	}
	return &fsm.BeginReign{Group: g.Name, Reign: g.Reign, Received: r.Marks(g), Why: primary + " takes writes without " + lacks + ", which clients saw confirmed"}
}
