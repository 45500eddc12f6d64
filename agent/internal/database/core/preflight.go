package core

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
)

// Examine is the frame of Preflight. It reads the state, and lets judge apply a flavor's rules.
func (s *Server) Examine(ctx context.Context, o PreflightOptions, state func(*Session) (State, error), judge func(*Session, State) ([]Finding, error)) ([]Finding, error) {
	if o.Role != RoleMaster && o.Role != RoleSlave {
		return nil, fmt.Errorf("preflight of %s: role %q is neither %q nor %q", s.Cfg.Address, Clip(string(o.Role)), RoleMaster, RoleSlave)
	}
	c, err := s.Session(ctx, s.Work)
	if err != nil {
		return nil, fmt.Errorf("preflight: %w", err)
	}
	defer c.Close()
	st, err := state(c)
	st.Address = s.Cfg.Address
	if errors.Is(err, ErrUnsupported) {
		return []Finding{{Rule: RuleVersion, Input: st.Version, Detail: err.Error()}}, nil
	}
	var list []Finding
	if err == nil {
		list, err = judge(c, st)
	}
	if err != nil {
		return list, fmt.Errorf("preflight of %s: %w", s.Cfg.Address, err)
	}
	return list, nil
}

// ServerIDFinding compares a server's id with those of its peers, by address.
func ServerIDFinding(st State, peers map[string]uint32) Finding {
	clash := ""
	for _, address := range slices.Sorted(maps.Keys(peers)) {
		if address != st.Address && peers[address] == st.ServerID {
			clash = address
		}
	}
	return Check(RuleServerID, st.ServerID != 0 && clash == "", strconv.FormatUint(uint64(st.ServerID), 10), "the server_id is also that of "+clash)
}

// EventsFinding judges a primary's enabled events.
func (s *Server) EventsFinding(st State, enabled []string) Finding {
	ok := s.Cfg.ManageEvents || len(enabled) == 0 || st.EventScheduler != "ON"
	return Check(RuleEvents, ok, "scheduler "+st.EventScheduler+", enabled: "+Listed(enabled),
		"events keep writing, and replicas have them disabled: disable them, or let the agent manage events")
}

// CandidateFindings judges a candidate's fence and version.
func CandidateFindings(st State, o PreflightOptions) []Finding {
	list := []Finding{Check(RuleReadOnly, st.ReadOnly, OnOff(st.ReadOnly), "a replica must be read-only: somebody may be writing to it")}
	if o.SourceVersion != "" {
		why := whyNotAfter(o.SourceVersion, st.Parsed)
		list = append(list, Check(RuleVersion, why == "", st.Version+", source "+Clip(o.SourceVersion), why))
	}
	return list
}

// whyNotAfter says why a candidate's version cannot succeed the primary's, or returns "". The keepers check that no other
// replica is older than the candidate.
func whyNotAfter(primary string, candidate Version) string {
	switch source, err := ParseVersion(primary); {
	case err != nil || source.Flavor != candidate.Flavor:
		return "the servers of a group must be of one flavor"
	case !candidate.AtLeast(source.Major, source.Minor):
		return "the candidate runs an older major version than the primary: upgrade it"
	case source.Flavor == MySQL && !source.AtLeast(8, 4) && candidate.Major > 8:
		return "MySQL cannot skip a long-term release: upgrade the group to 8.4 first"
	}
	return ""
}

// ReplicationFindings judges a candidate's replication, which is nil without a source.
func (s *Server) ReplicationFindings(d Dialect, r *Replication, o PreflightOptions) []Finding {
	if r == nil {
		return []Finding{{Rule: RuleSource, Input: "none", Detail: ErrNotReplica.Error()}}
	}
	var list []Finding
	if o.Source != "" {
		list = append(list, Check(RuleSource, r.Source() == o.Source, r.Source(), "the candidate must replicate from "+o.Source))
		list = append(list, s.silentDNSFindings(r)...)
	}
	maxLag := o.MaxLag
	if maxLag == 0 {
		maxLag = DefaultMaxLag
	}
	running, detail := r.Running(), "start replication"
	if err := r.Err(); err != nil {
		running, detail = false, err.Error()
	}
	lag, behind := r.Behind(), "unknown"
	if lag >= 0 {
		behind = lag.String()
	}
	if r.SQLDelay > 0 {
		behind += ", delayed by " + strconv.FormatInt(r.SQLDelay, 10) + " s on purpose"
	}
	return append(list,
		Check(RuleReplication, running, "io "+r.IORunning+", sql "+r.SQLRunning, detail),
		d.GTIDFinding(r),
		Check(RuleLag, lag >= 0 && lag <= maxLag && r.SQLDelay == 0, behind, "at most "+maxLag.String()+" is allowed"),
		Check(RuleReplicationTLS, !s.LacksTLS(r), r.TLSSettings.Describe(),
			"replication lacks TLS settings that its agent was given: `zeroctl status` says why they cannot be applied"),
	)
}

// PrimaryFindings judges the role and the open transactions of a primary.
func (s *Server) PrimaryFindings(ctx context.Context, c *Session, st State, o PreflightOptions) ([]Finding, error) {
	source := "none"
	if st.Replication != nil {
		source = st.Replication.Source()
	}
	list := []Finding{
		Check(RuleSource, st.Replication == nil, source, "a primary must have no source: zero supports no chains"),
		Check(RuleReadOnly, !st.ReadOnly || !o.Site.Writes(), OnOff(st.ReadOnly), "the primary is read-only"),
	}
	if s.Cfg.SemiSync {
		list = append(list, SemiSyncFinding(st.SemiSync))
	}
	xa, err := c.Query(ctx, "xa recover", "XA RECOVER")
	if err != nil {
		return list, err
	}
	list = append(list, Check(RulePreparedXA, len(xa) == 0, strconv.Itoa(len(xa)), "commit or roll back the prepared XA transactions"))

	limit := o.MaxTransaction
	if limit == 0 {
		limit = DefaultMaxTransaction
	}
	s.TransactionsRead()
	long, err := c.Query(ctx, "list transactions", `SELECT p.ID, p.USER FROM information_schema.INNODB_TRX t
JOIN information_schema.PROCESSLIST p ON p.ID = t.trx_mysql_thread_id
WHERE (t.trx_rows_modified > 0 OR t.trx_rows_locked > 0)
AND t.trx_started < CONVERT_TZ(NOW() - INTERVAL ? MICROSECOND, @@session.time_zone, 'SYSTEM') ORDER BY t.trx_started`, // InnoDB uses the host's zone
		limit.Microseconds())
	if err != nil {
		return list, err
	}
	names := make([]string, len(long))
	for i, r := range long {
		names[i] = "session " + r["ID"] + " of " + r["USER"]
	}
	return append(list, Check(RuleLongTransactions, len(long) == 0, Listed(names),
		"transactions with changes or locks are older than "+limit.String()+": they would be killed")), nil
}
