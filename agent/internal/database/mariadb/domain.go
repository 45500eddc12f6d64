package mariadb

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// domainFinding refuses a candidate that writes in a domain which it has not replicated. That domain would be a second
// stream, and replicas could apply the two streams in any order.
func domainFinding(st core.State) core.Finding {
	pos, err := core.ParseGTIDPos(st.GTIDSlavePos)
	if err != nil {
		return core.Finding{Rule: core.RuleDomain, Input: core.Clip(st.GTIDSlavePos), Detail: err.Error()}
	}
	_, same := pos[st.GTIDDomain]
	var domains []string
	for _, d := range slices.Sorted(maps.Keys(pos)) {
		domains = append(domains, strconv.FormatUint(uint64(d), 10))
	}
	input := fmt.Sprintf("writes in %d, has replicated %s", st.GTIDDomain, strings.Join(domains, ", "))
	if len(pos) == 0 {
		input = fmt.Sprintf("writes in %d, has replicated nothing yet", st.GTIDDomain)
	}
	return core.Check(core.RuleDomain, same || len(pos) == 0, input, "set gtid_domain_id to that of the primary: the servers of a group write in one domain")
}

// judgeDomain asks the primary if the group has had a source. Its transactions may then all be in the source's domain.
func (s *Server) judgeDomain(ctx context.Context, st core.State, o core.PreflightOptions) core.Finding {
	f := domainFinding(st)
	if f.OK || o.Site.Role == "" || st.Replication == nil {
		return f
	}
	var domain string
	primary, err := s.dialSource(ctx, st.Replication.SourceHost, st.Replication.SourcePort)
	if err == nil {
		defer primary.End()
		domain, err = primary.Value(ctx, "read gtid_domain_id", "SELECT @@global.gtid_domain_id")
	}
	if err != nil {
		return core.Check(f.Rule, false, f.Input, "the primary's gtid_domain_id is unknown: "+err.Error())
	}
	return core.Check(f.Rule, domain == fmt.Sprint(st.GTIDDomain), f.Input, f.Detail)
}
