package keeper

import (
	"context"
	"fmt"
	"maps"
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

// receipts holds the highest position that each server reported to this leader (R27).
type receipts struct {
	mu sync.Mutex
	of map[string]receipt // by address
}

// receipt is one server's highest position in one reign.
type receipt struct {
	reign
	recorded bool // the server was a recorded replica
	position gtid.Set
	at       time.Time // when the server last reported
}

// reign names the time since the last commit, or since the primary lost its history.
type reign struct {
	group            string
	committed, began uint64
}

func reignOf(g *fsm.HostGroup) reign { return reign{g.Name, g.Committed, g.Reign} }

func (r *receipts) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.of = map[string]receipt{}
}

func (r *receipts) forget(address string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.of, address)
}

// note updates a server's receipt. It ignores a replica's own writes, and writes from another source or reign.
// A replica's unreadable position makes its mark unknown for the rest of the reign.
func (r *receipts) note(g *fsm.HostGroup, beat api.AgentHeartbeatRequest) {
	primary := g.Datasources[g.Writable]
	if beat.Committed != g.Committed {
		return
	}
	var has gtid.Set
	switch {
	case beat.Address == primary && beat.Restart != nil:
		return // R29: the previous process's position counts until this one is admitted
	case beat.Address == primary:
		has = position.OfPrimary(beat.Position, beat.Applied)
	case g.Replica(beat.Address) == "":
		return
	default:
		if beat.Source == primary && beat.UptimeS == 0 { // an agent of the first release, which remembers nothing
			has = position.Read(beat.Received).Without(beat.ServerID)
		}
		if beat.Reign == g.Reign {
			has = has.Union(position.Read(beat.HighWater))
		}
	}
	if has.Empty() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	last := r.of[beat.Address]
	if last.reign != reignOf(g) {
		last = receipt{reign: reignOf(g)}
	}
	if beat.Address == primary && !has.Covers(last.position) {
		return // see bereft
	}
	last.recorded, last.position, last.at = beat.Address != primary, last.position.Union(has), time.Now()
	r.of[beat.Address] = last
}

// marks returns the highest positions that recorded replicas received in this reign (R27), from the record and from heartbeats.
func (k *Keeper) marks(g *fsm.HostGroup) []fsm.Received {
	if control.NoMarks {
		return nil
	}
	list := slices.Clone(g.Received)
	k.receipts.mu.Lock()
	defer k.receipts.mu.Unlock()
	for _, address := range slices.Sorted(maps.Keys(k.receipts.of)) {
		if r := k.receipts.of[address]; r.recorded && r.reign == reignOf(g) {
			list = addMark(list, address, r.position)
		}
	}
	return list
}

// addMark raises a server's mark. An unreadable mark stays, and an unknown position makes the mark unreadable. Either refuses a
// lossless failover.
func addMark(list []fsm.Received, address string, had gtid.Set) []fsm.Received {
	switch i := slices.IndexFunc(list, func(r fsm.Received) bool { return r.Address == address }); {
	case had.Empty():
	case i < 0:
		list = append(list, fsm.Received{Address: address, Position: had.String()})
	case position.Check(list[i].Position) == nil:
		list[i].Position = had.Union(position.Read(list[i].Position)).String()
	}
	return list
}

// missing describes the marked transactions that has lacks, and which servers had them. It is empty only if has covers every mark.
func missing(marks []fsm.Received, has gtid.Set) string {
	if err := has.Err(); err != nil {
		return fmt.Sprintf("what is left cannot be read (%v)", err)
	}
	var said []string
	for _, m := range marks {
		lacks, err := position.Read(m.Position).Minus(has).IDs()
		if err != nil {
			said = append(said, fmt.Sprintf("what %s had received cannot be read (%v)", m.Address, err))
		}
		for _, id := range lacks {
			said = append(said, fmt.Sprintf("%s had received up to %s, and %d-*-%d is the last that is left", m.Address, id, id.Domain, has.Last(id.Domain).Seq))
		}
	}
	return strings.Join(said, "; ")
}

// uptimeSlack covers the rounding of uptime to seconds and a heartbeat's travel time.
const uptimeSlack = 2 * time.Second

// bereft starts a new reign when a primary's position fell without a restart. Its history was then deleted (RESET MASTER,
// FLUSH BINARY LOGS DELETE_DOMAIN_ID). A crash starts no reign: the primary has lost writes, and the replicas' marks still
// count.
func (v recordView) bereft(last receipt) *fsm.BeginReign {
	p := v.beats[v.primary]
	if !p.Fresh() || p.ReadOnly || p.UptimeS == 0 || p.Committed != v.group.Committed || last.reign != reignOf(v.group) {
		return nil
	}
	has, up := position.OfPrimary(p.Position, p.Applied), time.Duration(p.UptimeS)*time.Second
	if has.Err() != nil || has.Covers(last.position) || up < time.Since(last.at)+uptimeSlack {
		return nil
	}
	return &fsm.BeginReign{Group: v.group.Name, Reign: v.group.Reign, Received: []fsm.Received{{Address: v.primary, Position: has.String()}}, Why: "the history of " + v.primary + " was deleted while it ran"}
}

func (r *receipts) last(address string) receipt {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.of[address]
}

// reminder returns the running primary's position for an agent that lost its high-water mark, otherwise "".
func (k *Keeper) reminder(g *fsm.HostGroup, address string) string {
	primary := g.Datasources[g.Writable]
	if beat := k.presence.Agent(address); !beat.Heard || !beat.Forgot || address == primary {
		return ""
	}
	beat := k.presence.Agent(primary)
	has := position.OfPrimary(beat.Position, beat.Applied)
	if !beat.Fresh() || beat.Dead || beat.MySQL.Status != 1 || beat.Committed != g.Committed || has.Err() != nil {
		return ""
	}
	return has.String()
}

// everReceived returns the marks after all replicas have stopped receiving.
func (d *driver) everReceived(s *fsm.Switch, list []contender) []fsm.Received {
	var marks []fsm.Received
	if g := d.cfg.Store.State().Group(s.Group); g != nil {
		marks = d.record.marks(g)
	}
	for _, c := range list {
		for _, text := range []string{c.highWater, c.received} {
			if had := position.Read(text); had.Err() == nil && !c.outside && !control.NoMarks { // choose refuses an unreadable answer
				marks = addMark(marks, c.address, had)
			}
		}
	}
	return marks
}

// agreeAhead raises the feature level for received marks while no client waits. Otherwise the first commit would have to raise it.
func (d *driver) agreeAhead(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, d.cfg.CallTimeout)
	defer cancel()
	level, _ := fsm.Needs(fsm.Header{}, &fsm.BeginReign{})
	if d.cfg.Store.State().FeatureLevel() >= level || d.record.asRecorded(fsm.Received{Address: "any"}) == nil {
		return
	}
	if err := propose.InTerm(ctx, d.env, d.term, &fsm.RaiseFeatureLevel{Level: level}); err != nil && ctx.Err() == nil {
		d.log.Debug("the commit's entry will have to raise the feature level", "switch", d.id, "error", err)
	}
}

// asRecorded returns marks, or nil while a keeper is too old to store them.
func (k *Keeper) asRecorded(marks ...fsm.Received) []fsm.Received {
	if !propose.Supported(k.env, &fsm.AdvanceSwitch{Received: marks}) {
		return nil
	}
	return marks
}

// without returns the marks of the other replicas, and describes what only the given replica had.
func (k *Keeper) without(group, address string) (others []fsm.Received, forgone string) {
	g := k.cfg.Store.State().Group(group)
	if g == nil {
		return nil, ""
	}
	all, rest := k.marks(g), gtid.Set{}
	for _, m := range all {
		if had := position.Read(m.Position); had.Err() == nil && m.Address != address { // missing names an unreadable mark
			rest = rest.Union(had)
		}
	}
	others = slices.DeleteFunc(slices.Clone(all), func(m fsm.Received) bool { return m.Address == address })
	return others, missing(all, rest)
}

// checkReceived compares the replicas' positions with their marks (R27). A restarted server knows its position only after
// its relay log is read. gatherReceived decides in that case.
func (d *driver) checkReceived(s *fsm.Switch) fsm.Check {
	check := fsm.Check{Rule: ruleReceived, OK: true}
	g := d.cfg.Store.State().Group(s.Group)
	if g == nil {
		return check
	}
	left := gtid.Set{}
	for _, address := range d.record.recorded(s) {
		beat := d.presence.Agent(address)
		if beat.Forgot {
			check.OK, check.Detail = s.Policy == fsm.PolicyAvailable, contender{address: address}.forgetful()
			return check
		}
		received := position.Read(beat.Received)
		switch {
		case received.Empty():
			check.Input = address + " reports its position when it stops receiving"
			return check
		case received.Err() != nil:
			check.OK, check.Input = s.Policy == fsm.PolicyAvailable, fmt.Sprintf("%s does not say what it has received (%v)", address, received.Err())
			return check
		}
		left = left.Union(received)
	}
	check.Input = "the replicas have " + left.String()
	if check.Detail = missing(d.record.marks(g), left); check.Detail != "" {
		check.OK = s.Policy == fsm.PolicyAvailable
	}
	return check
}

// reign returns the reign that the switch's commit began.
func (d *driver) reign(s *fsm.Switch) uint64 {
	if g := d.cfg.Store.State().Group(s.Group); g != nil {
		return g.Reign
	}
	return 0
}
