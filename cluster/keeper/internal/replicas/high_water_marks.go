package replicas

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/control"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// highestPositions holds the highest position that each server reported to this leader (R27).
type highestPositions struct {
	mu sync.Mutex
	of map[string]highestPosition // by address
}

// highestPosition is one server's highest position in one reign.
type highestPosition struct {
	reign
	recorded bool // the server was a recorded replica
	position gtid.Set
	at       time.Time // when the server last reported
}

// reign identifies the period in which a group's positions can be compared. A new one begins when a switch commits, or when the
// primary's history is deleted.
type reign struct {
	group            string
	committed, began uint64
}

func reignOf(g *fsm.HostGroup) reign { return reign{g.Name, g.Committed, g.Reign} }

func (r *highestPositions) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.of = map[string]highestPosition{}
}

func (r *highestPositions) forget(address string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.of, address)
}

// note raises a server's highest position. It ignores a replica's own writes, and writes from another source or reign.
// A replica's unreadable position makes its mark unknown for the rest of the reign.
func (r *highestPositions) note(g *fsm.HostGroup, beat api.AgentHeartbeatRequest) {
	primary := g.Primary()
	if beat.Committed != g.Committed {
		return
	}
	var has gtid.Set
	switch {
	case beat.Address == primary && beat.Restart != nil:
		return // R29: the previous process's position counts until this one is admitted
	case beat.Address == primary:
		has = lasting(beat)
	case g.Replica(beat.Address) == "":
		return
	default:
		if beat.Source == primary && beat.UptimeS == 0 { // an agent of the first release, which remembers nothing
			has = position.State(beat.Received).Without(beat.ServerID).Position()
		}
		if beat.Reign == g.Reign {
			has = has.Union(position.Read(beat.HighWater))
		}
	}
	if has.Empty() {
		return
	}
	if has.Err() == nil && has.IsMySQL() != g.IsMySQL() {
		has = gtid.Unknown(gtid.ErrMixed)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	last := r.of[beat.Address]
	if last.reign != reignOf(g) {
		last = highestPosition{reign: reignOf(g)}
	}
	if beat.Address == primary && !has.Covers(last.position) {
		return // see historyDeleted
	}
	last.recorded, last.position, last.at = beat.Address != primary, last.position.Union(has), time.Now()
	r.of[beat.Address] = last
}

// Marks returns the highest positions that recorded replicas received in this reign (R27), from the record and from heartbeats.
func (r *Record) Marks(g *fsm.HostGroup) []fsm.Received {
	if control.NoMarks {
		return nil
	}
	list := slices.DeleteFunc(slices.Clone(g.Received), isClients)
	r.highestPositions.mu.Lock()
	defer r.highestPositions.mu.Unlock()
	for _, address := range slices.Sorted(maps.Keys(r.highestPositions.of)) {
		if one := r.highestPositions.of[address]; one.recorded && one.reign == reignOf(g) {
			list = AddMark(list, address, one.position)
		}
	}
	return list
}

// AddMark raises a server's mark. An unreadable mark stays, and an unknown position makes the mark unreadable. Either refuses a
// lossless failover.
func AddMark(list []fsm.Received, address string, had gtid.Set) []fsm.Received {
	switch i := slices.IndexFunc(list, func(r fsm.Received) bool { return r.Address == address }); {
	case had.Empty():
	case i < 0:
		list = append(list, fsm.Received{Address: address, Position: had.String()})
	case position.Beside(had, list[i].Position).Err() == nil:
		list[i].Position = had.Union(position.Read(list[i].Position)).String()
	}
	return list
}

// Missing describes the marked transactions that are not in the set has, and which servers had them. It is empty only if that set
// covers every mark.
func Missing(marks []fsm.Received, has gtid.Set) string {
	if err := has.Err(); err != nil {
		return fmt.Sprintf("what is left cannot be read (%v)", err)
	}
	var said []string
	for _, m := range marks {
		gone := position.Beside(has, m.Position).Minus(has)
		if gone.IsMySQL() {
			said = append(said, fmt.Sprintf("%s had received %s, which is not left", m.Address, position.Text(gone)))
			continue
		}
		lacks, err := gone.IDs()
		if err != nil {
			said = append(said, fmt.Sprintf("what %s had received cannot be read (%v)", m.Address, err))
		}
		for _, id := range lacks {
			said = append(said, fmt.Sprintf("%s had received up to %s, and %d-*-%d is the last that is left",
				m.Address, id, id.Domain, has.Last(id.Domain).Seq))
		}
	}
	return strings.Join(said, "; ")
}

// uptimeSlack covers the rounding of uptime to seconds and a heartbeat's travel time.
const uptimeSlack = 2 * time.Second

// historyDeleted starts a new reign when a primary's position fell without a restart. Its history was then deleted (RESET MASTER,
// FLUSH BINARY LOGS DELETE_DOMAIN_ID). A crash starts no reign: the primary has lost writes, and the replicas' marks still
// count.
func (v recordView) historyDeleted(last highestPosition) *fsm.BeginReign {
	p := v.beats[v.primary]
	if !p.Fresh() || !p.Open(v.group) || p.UptimeS == 0 || p.Committed != v.group.Committed || last.reign != reignOf(v.group) {
		return nil
	}
	has, up := lasting(p.AgentHeartbeatRequest), time.Duration(p.UptimeS)*time.Second
	if has.Err() != nil || has.Covers(last.position) || up < time.Since(last.at)+uptimeSlack {
		return nil
	}
	return &fsm.BeginReign{Group: v.group.Name, Reign: v.group.Reign, Received: []fsm.Received{{Address: v.primary, Position: has.String()}}, Why: "the history of " + v.primary + " was deleted while it ran"}
}

func (r *highestPositions) last(address string) highestPosition {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.of[address]
}

// Reminder returns the running primary's position for an agent that lost its high-water mark or whose host has restarted,
// otherwise "".
func (r *Record) Reminder(g *fsm.HostGroup, address string) string {
	primary := g.Primary()
	replica := r.Presence.Agent(address)
	booted := time.Duration(replica.BootedMS) * time.Millisecond
	if !replica.Heard || !replica.Forgot && booted == 0 || address == primary {
		return ""
	}
	beat := r.Presence.Agent(primary)
	// R36: the position must be of an admitted process, and from after the replica's crash. A heartbeat carries the position
	// of the agent's previous check.
	if booted > 0 && beat.Restart != nil || replica.HostCrashed && booted < beat.Age+r.Times.Lease {
		return ""
	}
	has := position.OfPrimary(beat.Position, beat.Applied)
	if beat.Dead || !beat.Answers() || beat.Committed != g.Committed || has.Err() != nil {
		return ""
	}
	return has.String()
}

// Storable returns marks, or nil while a keeper is too old to store them.
func Storable(env *feature.Env, marks ...fsm.Received) []fsm.Received {
	if !propose.Supported(env, &fsm.AdvanceSwitch{Received: marks}) {
		return nil
	}
	return marks
}

// PrimaryLacks asks the primary for its position, and describes the received transactions that it lacks. It reads the marks
// first, because a busy primary's last heartbeat may be older than a replica's.
func (r *Record) PrimaryLacks(ctx context.Context, g *fsm.HostGroup) (string, error) {
	marks := r.Marks(g)
	for _, address := range g.Datasources { // a server that has left the record still knows its mark
		beat := r.Presence.Agent(address)
		if beat.Committed == g.Committed && beat.Reign == g.Reign && !g.History.Abandons(address) {
			marks = AddMark(marks, address, position.Read(beat.HighWater))
		}
	}
	marks = r.ofThisReign(g, marks)
	ctx, cancel := context.WithTimeout(ctx, r.Times.CallTimeout)
	defer cancel()
	var has api.Binlog
	if err := r.Connections.OrderAgent(ctx, g.Primary(), api.BinlogFetch, nil, api.BinlogFetchRequest{Role: api.BinlogMaster}, &has); err != nil {
		return "", err
	}
	beat := r.Presence.Agent(g.Primary())
	return Missing(marks, position.OfPrimary(has.GTIDBinlogPos, beat.Applied)), nil
}

// ofThisReign removes the writes of earlier primaries from the replicas' marks. An errant replica reports such writes
// as received, although a failover has given them up. The primary's own mark covers the writes that survived.
func (r *Record) ofThisReign(g *fsm.HostGroup, marks []fsm.Received) []fsm.Received {
	state, primary := r.Env.Store.State(), g.Primary()
	if g.IsMySQL() {
		for i, m := range marks {
			if m.Address != primary {
				marks[i].Position = WithoutReplicas(state, g, position.Read(m.Position)).String()
			}
		}
		return marks
	}
	for _, other := range fleet.Members(state, g) {
		for i, m := range marks {
			if m.Address != primary && other.ServerID != "" && other.ServerID != fleet.Datasource(state, primary).ServerID {
				marks[i].Position = position.State(m.Position).Without(other.ServerID).Position().String()
			}
		}
	}
	return marks
}
