package replicas

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// A replica that is apart may have the only copy of its last acknowledged writes, and its reported position may be older than
// those. So it stays recorded until a member has all that the primary had after the acknowledgements stopped (R30).
// The same holds for a replica that has acknowledged writes and dropped them, and for one that is being stopped.

// departure is what a member must have before such a replica leaves the record.
type departure struct {
	reign
	leaving  uint64 // index of the entry that made the replica leave
	position string // of the primary; empty: it has logged nothing
}

// stopped reports whether a leaving replica has confirmed that it acknowledges nothing (R20).
func (v recordView) stopped(r fsm.Recorded) bool {
	b := v.beats[r.Address]
	return r.State == fsm.ReplicaLeaving && v.acted(b, r.Index) && b.SemiSync.Known && !b.SemiSync.Replica
}

// mayUnderreport reports whether a replica's own position may lack writes that it has acknowledged.
func (v recordView) mayUnderreport(address string) bool {
	b := v.beats[address]
	return v.apart[address] != "" || v.stopping(address) || b.IgnoresSource || b.DiskFault() != "" || b.HostCrashed // R36
}

// coveredByMember reports whether a member has every write that the replica may have acknowledged.
func (v recordView) coveredByMember(r fsm.Recorded) bool {
	h := v.departures[r.Address]
	return h.reign == reignOf(v.group) && h.leaving == r.Index && (h.position == "" || v.memberWith(r.Address, h.position) != "")
}

// readDepartures asks the primary for its position, once for each such replica that has stopped. A heartbeat's position
// could predate the stop. The next pass repeats a failed question.
func (r *Record) readDepartures(ctx context.Context, group string, departures map[string]departure) {
	state := r.Env.Store.State()
	g := state.Group(group)
	if g == nil || !slices.ContainsFunc(g.Recorded, func(r fsm.Recorded) bool { return r.State == fsm.ReplicaLeaving }) {
		return
	}
	v := r.viewRecord(state, g)
	if p := v.beats[v.primary]; !p.Answers() || !p.Open(g) || v.stuck() != "" || !slices.ContainsFunc(g.Recorded, v.acknowledges) {
		return // no member could take over, and a primary whose commits wait may not answer
	}
	for _, row := range v.group.Recorded {
		now := departure{reign: reignOf(v.group), leaving: row.Index}
		if was := departures[row.Address]; !v.mayUnderreport(row.Address) || !v.stopped(row) || was.reign == now.reign && was.leaving == now.leaving {
			continue
		}
		logged, err := r.loggedPosition(ctx, v.primary)
		if err != nil {
			r.Env.Log.Debug("a replica stays in the semi-sync set until the primary gives its position", "group", v.group.Name, "datasource", row.Address, "error", err)
			return
		}
		now.position = logged
		departures[row.Address] = now
	}
}

// loggedPosition asks the primary for the position of its binary log.
func (r *Record) loggedPosition(ctx context.Context, primary string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, restartAsking) // the other groups' records wait
	defer cancel()
	var log api.Binlog
	if err := r.Connections.OrderAgent(ctx, primary, api.BinlogFetch, nil, api.BinlogFetchRequest{Role: api.BinlogMaster}, &log); err != nil {
		return "", err
	}
	return log.GTIDBinlogPos, position.Check(log.GTIDBinlogPos)
}
