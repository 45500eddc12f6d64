package verify

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// A dump of mysqldump turns the binary log off, and adds its source's GTIDs to gtid_purged. A connected replica has received all
// that an ordinary purge has removed, so GTIDs that it lacks nevertheless are those of a dump. That is stored as a difference,
// because it must be known when the primary's host is lost together with the leading keeper.

const loadedDump = "the tables of a loaded dump"

// missingGTIDs are purged GTIDs of the primary that a connected replica lacked in one heartbeat.
type missingGTIDs struct {
	set gtid.Set
	seq uint64
}

// noteDump keeps the difference in a dump's GTIDs current.
func (w *watcher) noteDump(ctx context.Context, g group) error {
	if !g.IsMySQL() || g.busy() != "" {
		return nil
	}
	primary, _ := g.agents.Beat(g.Primary())
	purged := position.Read(primary.GTIDPurged)
	for _, address := range g.Datasources { // the positions judge what the group's own servers have written
		if beat, _ := g.agents.Beat(address); beat.ServerUUID != "" {
			purged = purged.Minus(purged.From(beat.ServerUUID))
		}
	}
	isDump := func(d fsm.Difference) bool { return d.Kind == api.DifferentGTIDs }
	var known fsm.Difference
	if i := slices.IndexFunc(w.record.Differences, isDump); i >= 0 {
		known = w.record.Differences[i]
	}
	lacked := func(address string) bool { return known.SideOf(address) > 0 }
	if purged.Err() != nil || lacked(g.Primary()) { // somebody has accepted the loss, and only a rebuild ends the difference
		return nil
	}
	having, lacking := []string{g.Primary()}, []string(nil)
	for _, address := range g.replicas() {
		switch has, lacks := w.judgeDump(g, address, purged); {
		case has:
			having = append(having, address)
		case lacks || lacked(address):
			lacking = append(lacking, address)
		}
	}
	wasLacking := slices.DeleteFunc(g.replicas(), func(address string) bool { return !lacked(address) })
	others := slices.DeleteFunc(slices.Clone(w.record.Differences), isDump)
	if slices.Equal(lacking, wasLacking) || len(others) == fsm.MaxVerifyItems { // a full record bars the replicas anyway
		return nil
	}
	w.record.Differences = others
	if len(lacking) > 0 {
		w.record.Differences = append(others, fsm.Difference{
			Kind: api.DifferentGTIDs, Table: loadedDump, Found: w.env.Now().UnixNano(),
			Detail: "the primary has GTIDs in gtid_purged that were never in its binary log, as from a dump without --set-gtid-purged=OFF",
			Sides:  []fsm.Side{{Servers: having}, {Servers: lacking, Absent: true}},
		})
		w.env.Log.Warn("replicas lack the GTIDs of a dump that was loaded into the primary", "group", g.Name, "replicas", lacking)
	}
	return w.save(ctx)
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
