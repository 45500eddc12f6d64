package mariadb

import (
	"context"
	"slices"
	"strconv"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// Preflight examines the server for a switch and changes nothing.
func (s *Server) Preflight(ctx context.Context, o core.PreflightOptions) ([]core.Finding, error) {
	return s.Examine(ctx, o, func(c *core.Session) (core.State, error) { return s.wrap(c).state(ctx) },
		func(c *core.Session, st core.State) ([]core.Finding, error) {
			return s.preflight(ctx, s.wrap(c), st, o)
		})
}

func (s *Server) preflight(ctx context.Context, c *session, st core.State, o core.PreflightOptions) ([]core.Finding, error) {
	list := append(commonFindings(st, o.Peers), patchFinding(st))
	list[len(list)-1].OK = true
	admins, err := s.adminFindings(ctx, c, st, o.Role)
	if err != nil {
		return list, err
	}
	list = append(list, admins...)
	if o.Role == core.RoleSlave {
		return append(list, s.candidateFindings(ctx, st, o)...), nil
	}
	more, err := s.PrimaryFindings(ctx, c.Session, st, o)
	return append(list, more...), err
}

func commonFindings(st core.State, peers map[string]uint32) []core.Finding {
	return []core.Finding{
		core.Check(core.RuleLogBin, st.LogBin, core.OnOff(st.LogBin), "set log_bin and restart: a primary needs a binary log"),
		core.Check(core.RuleLogSlaveUpdates, st.LogSlaveUpdates, core.OnOff(st.LogSlaveUpdates), "set log_slave_updates and restart: the others follow this server after a switch"),
		core.Check(core.RuleGTIDStrict, st.GTIDStrict, core.OnOff(st.GTIDStrict), "set gtid_strict_mode=1: without it errant transactions hide"),
		core.ServerIDFinding(st, peers),
		core.Check(core.RuleSingleSource, st.NamedConnections == 0, strconv.Itoa(st.NamedConnections)+" named connections", "zero supports one source, unnamed"),
	}
}

func patchFinding(st core.State) core.Finding {
	return core.Check(core.RulePatchLevel, truncates(st.Parsed), st.Version,
		"a primary of this release that crashes and is replaced has to be rebuilt: 10.6.19, 10.11.9, 11.4.3 and later ones take back what nobody acknowledged")
}

// adminFindings checks for accounts that bypass read_only, and for scheduled events.
func (s *Server) adminFindings(ctx context.Context, c *session, st core.State, role core.Role) ([]core.Finding, error) {
	w, err := c.writers(ctx, st.Parsed)
	if err != nil {
		return nil, err
	}
	others := w.except(append(slices.Clone(s.Cfg.AdminUsers), s.Cfg.User))
	list := []core.Finding{core.Check(core.RuleWriters, len(others) == 0, core.Listed(others),
		"read_only does not stop these accounts: REVOKE READ_ONLY ADMIN from them, or name them as administrators")}
	if role == core.RoleMaster {
		events, err := c.enabledEvents(ctx)
		if err != nil {
			return list, err
		}
		list = append(list, s.EventsFinding(st, events))
	}
	return list, nil
}

func (s *Server) candidateFindings(ctx context.Context, st core.State, o core.PreflightOptions) []core.Finding {
	list := append(core.CandidateFindings(st, o), s.judgeDomain(ctx, st, o))
	if s.Cfg.SemiSync {
		list = append(list, core.Check(core.RuleSemiSync, st.SemiSync.ReplicaActive, "replica "+core.OnOff(st.SemiSync.ReplicaActive),
			"the candidate acknowledges nothing: turn rpl_semi_sync_slave_enabled on and restart its IO thread"))
	}
	list = append(list, s.ReplicationFindings(Dialect{}, st.Replication, o)...)
	if o.SourceState != "" {
		list = append(list, errantFinding(st, o.SourceState))
	}
	return list
}

func errantFinding(st core.State, sourceState string) core.Finding {
	f := core.Finding{Rule: core.RuleErrant, Input: "none"}
	mine, err := st.Executed()
	if err == nil {
		var source core.GTIDState
		if source, err = core.ParseGTIDState(sourceState); err == nil {
			errant := core.Errant(mine, source)
			if f.OK = len(errant) == 0; !f.OK {
				f.Input, f.Detail = core.Clip(core.JoinGTIDs(errant)), "save the errant transactions and rebuild the server"
			}
		}
	}
	if err != nil {
		f.Input, f.Detail = "unknown", err.Error()
	}
	return f
}
