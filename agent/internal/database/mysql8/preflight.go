package mysql8

import (
	"context"
	"strconv"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Preflight examines the server for a switch. super_read_only stops every account, so no account is audited.
func (s *Server) Preflight(ctx context.Context, o core.PreflightOptions) ([]core.Finding, error) {
	return s.Examine(ctx, o, func(c *core.Session) (core.State, error) { return Dialect{}.State(ctx, c) },
		func(c *core.Session, st core.State) ([]core.Finding, error) {
			list := memberFindings(st, o.Peers)
			if o.Role == core.RoleSlave {
				more, err := Dialect{}.Hazards(ctx, c) // those of the primary are no reason to stay on it
				return append(append(list, more...), s.candidateFindings(st, o)...), err
			}
			var view api.ClientView
			if err := c.ReadEvents(ctx, eventsQuery, &view); err != nil {
				return list, err
			}
			more, err := s.PrimaryFindings(ctx, c, st, o)
			return append(append(list, s.EventsFinding(st, view.Events)), more...), err
		})
}

// Findings judges the settings that every member of a group needs.
func (Dialect) Findings(st core.State) []core.Finding { return memberFindings(st, nil) }

func memberFindings(st core.State, peers map[string]uint32) []core.Finding {
	return []core.Finding{
		core.Check(core.RuleLogBin, st.LogBin, core.OnOff(st.LogBin), "set log_bin and restart: a primary needs a binary log"),
		core.Check("log_replica_updates", st.LogSlaveUpdates, core.OnOff(st.LogSlaveUpdates),
			"set log_replica_updates and restart: the others follow this server after a switch"),
		core.Check("gtid_mode", st.GTIDStrict, map[bool]string{true: "ON", false: "not ON"}[st.GTIDStrict],
			"zero compares servers by their GTIDs: turn enforce_gtid_consistency and gtid_mode on, on all servers"),
		core.Check("group_replication", !st.GroupReplication, core.OnOff(st.GroupReplication), "Group Replication chooses its own primary, so zero cannot manage this server"),
		core.ServerIDFinding(st, peers),
		core.Check(core.RuleSingleSource, st.NamedConnections == 0, strconv.Itoa(st.NamedConnections)+" named channels",
			"zero supports only the default channel: remove the others with RESET REPLICA ALL FOR CHANNEL"),
	}
}

// GTIDFinding judges how a replica finds its position at its source.
func (Dialect) GTIDFinding(r *core.Replication) core.Finding {
	auto := r.UsingGTID == core.UsingSlavePos
	return core.Check(core.RuleUsingGTID, auto, "auto-position "+core.OnOff(auto), "run STOP REPLICA; CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION=1; START REPLICA")
}

func (s *Server) candidateFindings(st core.State, o core.PreflightOptions) []core.Finding {
	list := core.CandidateFindings(st, o)
	if s.Cfg.SemiSync {
		list = append(list, core.Check(core.RuleSemiSync, st.SemiSync.ReplicaActive, "replica "+core.OnOff(st.SemiSync.ReplicaActive),
			"the candidate acknowledges nothing: `zeroctl status` says why its agent has not turned semi-sync on"))
	}
	list = append(list, s.ReplicationFindings(Dialect{}, st.Replication, o)...)
	if o.SourceState != "" {
		list = append(list, errantFinding(st, o.SourceState))
	}
	return list
}

func errantFinding(st core.State, sourceState string) core.Finding {
	mine, err := gtid.Parse(st.GTIDBinlogState)
	if err != nil {
		return core.Finding{Rule: core.RuleErrant, Input: "unknown", Detail: err.Error()}
	}
	source, err := gtid.Parse(sourceState)
	if err != nil {
		return core.Finding{Rule: core.RuleErrant, Input: "unknown", Detail: err.Error()}
	}
	if source.Covers(mine) {
		return core.Finding{Rule: core.RuleErrant, OK: true, Input: "none"}
	}
	return core.Finding{Rule: core.RuleErrant, Input: core.Clip(mine.Minus(source).String()), Detail: "save the errant transactions and rebuild the server"}
}

// Replicas lists the registered replicas.
func (Dialect) Replicas(ctx context.Context, c *core.Session) ([]core.Record, error) {
	list, err := c.Query(ctx, "show replicas", "SHOW REPLICAS")
	for _, r := range list {
		r["Server_id"] = r["Server_Id"]
	}
	return list, err
}
