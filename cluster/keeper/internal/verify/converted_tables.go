package verify

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// A replica's agent knows without a comparison that a MEMORY table got another engine while a restart had emptied it there. That
// is stored as a difference, so that the replica is treated like any other that lacks rows.

const convertedTables = "tables that were converted from MEMORY"

// noteConversions keeps that difference current. A silent agent's last word stands.
func (w *watcher) noteConversions(ctx context.Context, g group) error {
	isConversion := func(d fsm.Difference) bool { return d.Table == convertedTables }
	var known fsm.Difference
	if i := slices.IndexFunc(w.record.Differences, isConversion); i >= 0 {
		known = w.record.Differences[i]
	}
	lacked := func(address string) bool { return known.SideOf(address) > 0 }
	if lacked(g.Primary()) { // somebody has accepted the loss, and only a rebuild or a comparison ends the difference
		return nil
	}
	having, lacking := []string{g.Primary()}, []string(nil)
	for _, address := range g.replicas() {
		beat, fresh := g.agents.Beat(address)
		reported := eligibility.Report{AgentHeartbeatRequest: beat}.Reports(finding.ConvertedRowsMissing)
		if reported || !fresh && lacked(address) {
			lacking = append(lacking, address)
		} else {
			having = append(having, address)
		}
	}
	wasLacking := slices.DeleteFunc(g.replicas(), func(address string) bool { return !lacked(address) })
	others := slices.DeleteFunc(slices.Clone(w.record.Differences), isConversion)
	if slices.Equal(lacking, wasLacking) || len(others) == fsm.MaxVerifyItems {
		return nil
	}
	w.record.Differences = others
	if len(lacking) > 0 {
		w.record.Differences = append(others, fsm.Difference{
			Kind: api.DifferentRows, Table: convertedTables, Found: w.env.Now().UnixNano(),
			Detail: "a restart or a clone had emptied those tables on a replica before their conversion",
			Sides:  []fsm.Side{{Servers: having}, {Servers: lacking, Absent: true}},
		})
	}
	return w.save(ctx)
}
