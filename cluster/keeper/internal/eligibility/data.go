package eligibility

import (
	"cmp"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// DisputedTable names an object in which a server is known to differ from its primary, or returns "". Whichever is
// right, clients know the primary's rows. It does not count where the primary itself has drifted.
func DisputedTable(v fsm.Verification, primary, address string) string {
	for _, d := range v.Differences {
		if own, other := d.SideOf(address), d.SideOf(primary); min(own, other) >= 0 && own != other && !slices.Contains(d.Drifted, primary) {
			return cmp.Or(d.Table, "some objects")
		}
	}
	return ""
}

// LackedTable names a table of which a server is known to lack rows that the primary has, or returns "".
func LackedTable(v fsm.Verification, primary, address string) string {
	for _, d := range v.Differences {
		if Lacks(d, primary, address) {
			return cmp.Or(d.Table, "some tables")
		}
	}
	return ""
}

// Lacks reports whether a difference means that clients would miss a table or a row, or get other values, if a server replaced the
// primary. Votes do not count, because clients know the primary's rows. They may not know those that its crash recovery has left.
func Lacks(d fsm.Difference, primary, address string) bool {
	own, other := d.SideOf(address), d.SideOf(primary)
	if min(own, other) < 0 || own == other || d.Sides[other].Absent || d.Harmless || d.Crashed == primary {
		return false
	}
	switch d.Kind {
	case api.DifferentTable:
		return !phrase.IsAboutIndex(d.Detail)
	case api.DifferentRows:
		return d.Table != "percona.checksums" // as release 0.6 has stored it
	}
	return d.Kind == api.DifferentGTIDs || d.Table == ""
}

// AllLackRows reports whether there are such servers, and each is known to lack rows of the primary.
func AllLackRows(v fsm.Verification, primary string, servers []string) bool {
	return len(servers) > 0 && !slices.ContainsFunc(servers, func(address string) bool { return LackedTable(v, primary, address) == "" })
}

// LacksDump reports whether a MySQL replica is recorded as lacking a dump that was loaded into its primary.
func LacksDump(v fsm.Verification, primary, address string) bool {
	return slices.ContainsFunc(v.Differences, func(d fsm.Difference) bool { return d.Kind == api.DifferentGTIDs && Lacks(d, primary, address) })
}

// ForeignPurged returns the GTIDs in a MySQL primary's gtid_purged that no server of its group has written, as a dump leaves them.
func ForeignPurged(g *fsm.HostGroup, beatOf func(address string) api.AgentHeartbeatRequest) gtid.Set {
	purged := position.Read(beatOf(g.Primary()).GTIDPurged)
	for _, address := range g.Datasources {
		if uuid := beatOf(address).ServerUUID; uuid != "" {
			purged = purged.Without(uuid)
		}
	}
	return purged
}

// Errant returns the last GTIDs that a replica has certainly made outside the group's history.
func Errant(primary, replica *api.AgentHeartbeatRequest) string {
	if replica.Role != "replica" || origin(primary) == origin(replica) { // another check reports equal ids
		return ""
	}
	group := position.OfPrimary(primary.Position, primary.Applied)
	// A heartbeat from before a switch, or of a primary with older data, would make a former primary's writes look errant.
	if primary.Role != "primary" || primary.Committed != replica.Committed || primary.Restart != nil {
		// MariaDB's gtid_slave_pos omits local writes, and a demoted primary has it set to its last write.
		if group = position.Read(replica.Applied); !group.IsMariaDB() {
			return ""
		}
	}
	own := position.Read(replica.Position).From(origin(replica))
	if group.Covers(own) || own.Minus(group).Err() != nil {
		return ""
	}
	return position.Text(own.Minus(group))
}

// origin is the name by which GTIDs know a server.
func origin(beat *api.AgentHeartbeatRequest) string { return cmp.Or(beat.ServerUUID, beat.ServerID) }
