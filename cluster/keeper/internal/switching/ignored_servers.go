package switching

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
)

// ignored describes each server that a failover passes over although it has transactions that the new primary lacks. An
// operator who searches for a row needs that note.
//
// No acknowledged write is lost here. An errant server's own writes precede a failover that either kept every acknowledged
// write or recorded its loss. An unrecorded server acknowledges nothing (R20).
func ignored(list []contender, others []unrecordedServer, chosen string) []string {
	i := slices.IndexFunc(list, func(c contender) bool { return c.address == chosen })
	if i < 0 {
		return nil
	}
	has := position.Read(list[i].received)
	var said []string
	ahead := func(address, what, text string) {
		switch other := position.Read(text); {
		case other.Err() != nil:
			said = append(said, fmt.Sprintf("what %s has cannot be read (%v), and is ignored: %s", address, other.Err(), what))
		case !has.Covers(other):
			if more := other.Minus(has); more.IsMySQL() {
				text = position.Text(more)
			}
			said = append(said, fmt.Sprintf("%s has %s, which %s lacks, and is ignored: %s", address, text, chosen, what))
		}
	}
	for _, c := range list {
		if c.outside {
			ahead(c.address, "it wrote that itself, and nobody acknowledged it", c.own)
		}
	}
	for _, b := range others {
		ahead(b.address, "it is not in the record, and acknowledges nothing", b.position)
	}
	return said
}

// unrecordedServer is a server of the group that a failover does not ask.
type unrecordedServer struct{ address, position string }

// unrecordedServers lists a group's unrecorded servers, except the old primary, with their last reported positions.
func (v Survey) unrecordedServers(g *fsm.HostGroup, from string) []unrecordedServer {
	var list []unrecordedServer
	if g == nil {
		return nil
	}
	for _, address := range g.Datasources {
		beat := v.Presence.Agent(address)
		if address == from || g.Replica(address) != "" || !beat.Heard {
			continue
		}
		list = append(list, unrecordedServer{address, cmp.Or(beat.Received, beat.Position, beat.Applied)})
	}
	return list
}
