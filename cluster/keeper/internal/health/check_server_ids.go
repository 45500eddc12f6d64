package health

import (
	"slices"
	"strconv"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// twins reports s if another server has its server_id, and s is the one to change.
func twins(g *fsm.HostGroup, s liveServer, up []liveServer) []api.Finding {
	for _, other := range up {
		if other.Address == s.Address || s.ServerID == "" || s.ServerID != other.ServerID || !yields(g, s, other) {
			continue
		}
		f := finding.ServerIDTwice.New("its server_id %s is also that of %s, so neither can replicate from the other", s.ServerID, other.Address)
		if len(up) == len(g.Datasources) { // an absent server may have any id
			f = f.With(finding.SQL("", "SET GLOBAL server_id="+freeID(s, up)))
		}
		return located(g, s.Address, []api.Finding{f})
	}
	return nil
}

// formerID returns the server_id that the server had before a SET GLOBAL, or 0.
func (s liveServer) formerID() uint64 {
	if s.Rehearsal == nil || s.Rehearsal.FirstID == s.ServerID {
		return 0
	}
	id, _ := strconv.ParseUint(s.Rehearsal.FirstID, 10, 32) // an unknown id counts as 0
	return id
}

// yields reports whether s rather than its twin should change: the one that was changed, else a replica.
func yields(g *fsm.HostGroup, s, twin liveServer) bool {
	if changed := s.formerID() != 0; changed != (twin.formerID() != 0) {
		return changed
	}
	primary := g.Primary()
	return twin.Address == primary || s.Address != primary && s.Address > twin.Address
}

// freeID returns the former server_id of s, or the next one that no server has.
func freeID(s liveServer, servers []liveServer) string {
	for id := max(s.formerID(), 1); ; id++ {
		if text := strconv.FormatUint(id, 10); !slices.ContainsFunc(servers, func(o liveServer) bool { return o.ServerID == text }) {
			return text
		}
	}
}
