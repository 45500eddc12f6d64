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
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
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
	position gtids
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
func (r *receipts) note(g *fsm.HostGroup, beat api.AgentHeartbeatRequest) {
	primary := g.Datasources[g.Writable]
	if beat.Committed != g.Committed {
		return
	}
	has := gtids{}
	add := func(text string) {
		if position, err := parseGTIDs(text); err == nil {
			has = has.union(position)
		}
	}
	switch {
	case beat.Address == primary && beat.Restart != nil:
		return // R29: the previous process's position counts until this one is admitted
	case beat.Address == primary:
		has = own(beat)
	case g.Replica(beat.Address) == "":
		return
	default:
		if beat.Source == primary && beat.UptimeS == 0 { // an agent of the first release, which remembers nothing
			add(withoutServer(beat.Received, beat.ServerID))
		}
		if beat.Reign == g.Reign {
			add(beat.HighWater)
		}
	}
	if len(has) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	last := r.of[beat.Address]
	if last.reign != reignOf(g) {
		last = receipt{reign: reignOf(g)}
	}
	if beat.Address == primary && !has.covers(last.position) {
		return // see bereft
	}
	last.recorded, last.position, last.at = beat.Address != primary, last.position.union(has), time.Now()
	r.of[beat.Address] = last
}

// withoutServer leaves out what a server wrote itself.
func withoutServer(position, server string) string {
	var others []string
	for part := range strings.SplitSeq(position, ",") {
		if part = strings.TrimSpace(part); part != "" && ofServer(part, server) == "" {
			others = append(others, part)
		}
	}
	return strings.Join(others, ",")
}

// own returns a primary's position. The binary log decides for each domain that it contains.
func own(beat api.AgentHeartbeatRequest) gtids {
	has := gtids{}
	for _, text := range []string{beat.Applied, beat.Position} {
		if position, err := parseGTIDs(text); err == nil {
			maps.Copy(has, position)
		}
	}
	return has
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

// addMark raises a server's mark.
func addMark(list []fsm.Received, address string, position gtids) []fsm.Received {
	i := slices.IndexFunc(list, func(r fsm.Received) bool { return r.Address == address })
	if i < 0 {
		return append(list, fsm.Received{Address: address, Position: position.String()})
	}
	if readable(list[i].Position) == nil { // an unreadable mark stays, and refuses a lossless failover
		list[i].Position = position.union(positionIn(list[i].Position)).String()
	}
	return list
}

// missing describes the marked transactions that has lacks, and which servers had them.
func missing(marks []fsm.Received, has gtids) string {
	var said []string
	for _, m := range marks {
		had, err := parseGTIDs(m.Position)
		if err != nil {
			if m.Position != "" {
				said = append(said, fmt.Sprintf("what %s had received cannot be read (%v)", m.Address, err))
			}
			continue
		}
		lacks := has.lacks(had)
		for _, domain := range slices.Sorted(maps.Keys(lacks)) {
			said = append(said, fmt.Sprintf("%s had received up to %d-%d-%d, and %d-*-%d is the last that is left", m.Address, domain, lacks[domain].server, lacks[domain].sequence, domain, has[domain].sequence))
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
	has, up := own(p.AgentHeartbeatRequest), time.Duration(p.UptimeS)*time.Second
	if has.covers(last.position) || up < time.Since(last.at)+uptimeSlack {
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
	if !beat.Fresh() || beat.Dead || beat.MySQL.Status != 1 || beat.Committed != g.Committed {
		return ""
	}
	return own(beat.AgentHeartbeatRequest).String()
}

// everReceived returns the marks after all replicas have stopped receiving.
func (d *driver) everReceived(s *fsm.Switch, list []contender) []fsm.Received {
	var marks []fsm.Received
	if g := d.cfg.Store.State().Group(s.Group); g != nil {
		marks = d.record.marks(g)
	}
	for _, c := range list {
		for _, text := range []string{c.highWater, c.received} {
			if position, err := parseGTIDs(text); err == nil && !c.outside && !control.NoMarks {
				marks = addMark(marks, c.address, position)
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
	all, rest := k.marks(g), gtids{}
	for _, m := range all {
		if position, err := parseGTIDs(m.Position); err == nil && m.Address != address {
			rest = rest.union(position)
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
	left := gtids{}
	for _, address := range d.record.recorded(s) {
		beat := d.presence.Agent(address)
		if beat.Forgot {
			check.OK, check.Detail = s.Policy == fsm.PolicyAvailable, contender{address: address}.forgetful()
			return check
		}
		position, err := parseGTIDs(beat.Received)
		if err != nil {
			check.Input = address + " reports its position when it stops receiving"
			return check
		}
		left = left.union(position)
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
