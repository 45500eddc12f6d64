package verify

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Heartbeats show two losses without a comparison. Each is stored as a difference, so that the replica is treated like any other
// that lacks rows, and so that the loss is known when the primary's host fails together with the leading keeper.

// noteReported keeps such a difference current. judge says what is certain of a replica; otherwise the last word on it stands.
func (w *watcher) noteReported(ctx context.Context, g group, d fsm.Difference, judge func(address string) (has, lacks bool)) error {
	same := func(other fsm.Difference) bool { return sameObject(other, d) }
	var known fsm.Difference
	if i := slices.IndexFunc(w.record.Differences, same); i >= 0 {
		known = w.record.Differences[i]
	}
	lacked := func(address string) bool { return known.SideOf(address) > 0 }
	if lacked(g.Primary()) { // somebody has accepted the loss, and only a rebuild ends the difference
		return nil
	}
	having, lacking := []string{g.Primary()}, []string(nil)
	for _, address := range g.replicas() {
		switch has, lacks := judge(address); {
		case has:
			having = append(having, address)
		case lacks || lacked(address):
			lacking = append(lacking, address)
		}
	}
	wasLacking := slices.DeleteFunc(g.replicas(), func(address string) bool { return !lacked(address) })
	others := slices.DeleteFunc(slices.Clone(w.record.Differences), same)
	if slices.Equal(lacking, wasLacking) || len(others) == fsm.MaxVerifyItems { // a full record bars the replicas anyway
		return nil
	}
	w.record.Differences = others
	if len(lacking) > 0 {
		d.Found, d.Sides = w.env.Now().UnixNano(), []fsm.Side{{Servers: having}, {Servers: lacking, Absent: true}}
		w.record.Differences = append(others, d)
		w.env.Log.Warn("replicas lack rows of the primary", "group", g.Name, "of", d.Table, "replicas", lacking)
	}
	return w.save(ctx)
}

// noteConversions records the replicas on which a MEMORY table got another engine while a restart had emptied it.
func (w *watcher) noteConversions(ctx context.Context, g group) error {
	return w.noteReported(ctx, g, fsm.Difference{
		Kind: api.DifferentRows, Table: "tables that were converted from MEMORY",
		Detail: "a restart or a clone had emptied those tables on a replica before their conversion",
	}, func(address string) (has, lacks bool) {
		beat, fresh := g.agents.Beat(address)
		lacks = eligibility.Report{AgentHeartbeatRequest: beat}.Reports(finding.ConvertedRowsMissing)
		return fresh && !lacks, lacks
	})
}

// missingGTIDs are purged GTIDs of the primary that a connected replica lacked in one heartbeat.
type missingGTIDs struct {
	set gtid.Set
	seq uint64
}

// noteDump records the replicas that lack a dump of mysqldump, which turns the binary log off and adds its source's GTIDs to
// gtid_purged. A connected replica has received all that an ordinary purge has removed, so what it still lacks is a dump's.
//
// The replica then gets those GTIDs without their rows, so only a rebuild or a comparison of all tables ends the difference.
func (w *watcher) noteDump(ctx context.Context, g group) error {
	primary, fresh := g.agents.Beat(g.Primary())
	unknown := !fresh || primary.MySQL.Status != 1 // a dead server reports no gtid_purged
	if !g.IsMySQL() || unknown || g.OpenSwitch != "" || g.Rewind.Holds() {
		return nil
	}
	purged := eligibility.ForeignPurged(g.HostGroup, func(address string) api.AgentHeartbeatRequest {
		beat, _ := g.agents.Beat(address)
		return beat
	})
	return w.noteReported(ctx, g, fsm.Difference{
		Kind: api.DifferentGTIDs, Table: "the tables of a loaded dump",
		Detail: "the primary has GTIDs in gtid_purged that were never in its binary log, as from a dump without --set-gtid-purged=OFF",
	}, func(address string) (has, lacks bool) {
		has, lacks = w.judgeDump(g, address, purged)
		return has && !eligibility.LacksDump(w.record, g.Primary(), address), lacks
	})
}

// judgeDump says what is certain of a replica. A heartbeat may be older than an ordinary purge, so it takes two more to confirm a lack.
func (w *watcher) judgeDump(g group, address string, purged gtid.Set) (has, lacks bool) {
	beat, fresh := g.agents.Beat(address)
	missing := purged.Minus(position.Read(beat.Applied)).Minus(position.Read(beat.Received))
	known := fresh && beat.MySQL.Status == 1 && missing.Err() == nil
	if !known || missing.Empty() || !beat.Receiving || beat.Source != g.Primary() {
		delete(w.dumps, address)
		return known && missing.Empty(), false
	}
	first, seen := w.dumps[address]
	if !seen || beat.Seq < first.seq || !missing.Covers(first.set) {
		first = missingGTIDs{missing, beat.Seq}
		w.dumps[address] = first
	}
	return false, beat.Seq >= first.seq+2
}
