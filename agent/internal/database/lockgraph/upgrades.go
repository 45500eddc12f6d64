package lockgraph

import "slices"

// inferUpgrades corrects the modes in MariaDB's performance_schema, which keeps showing a lock as it was first granted. LOCK TABLES
// … READ strengthens a reader's lock, and ALTER TABLE its own. A request that waits although nothing conflicts with it proves one of those.
func (g *graph) inferUpgrades() {
	pending := slices.DeleteFunc(slices.Clone(g.Metadata), func(l Lock) bool { return !l.Pending || l.Type != mariaDBTable })
	for _, request := range pending {
		blocks := func(l Lock) bool {
			return l.Object == request.Object && l.Session != request.Session && conflict(l.Mode, request.Mode)
		}
		granted := g.granted[request.Object]
		if slices.ContainsFunc(granted, blocks) || slices.ContainsFunc(pending, blocks) {
			continue
		}
		others := func(mode string) (list []*Lock) {
			for i, l := range granted {
				if l.Mode == mode && l.Session != request.Session {
					list = append(list, &granted[i])
				}
			}
			return list
		}
		holders, mode := others(upgradable), noReadWrite
		if holders == nil {
			holders, mode = others(read), readOnly
		}
		if len(holders) > 1 { // an ordinary reader's lock ends with its statement or its transaction
			holders = slices.DeleteFunc(holders, func(l *Lock) bool {
				return g.sessions[l.Session].InTransaction || g.sessions[l.Session].Statement != ""
			})
		}
		for _, l := range holders {
			l.Mode = mode
		}
	}
}
