package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// series returns the server's major and minor version, or nil.
func (s liveServer) series() []int {
	if s.Rehearsal == nil {
		return nil
	}
	_, number, _ := strings.Cut(s.Rehearsal.Series, " ")
	return position.Series(number)
}

// upgradeStep reports a replica of another major version than the primary, with the next step of the upgrade.
func upgradeStep(g *fsm.HostGroup, s liveServer, up []liveServer) []api.Finding {
	find := func(address string) liveServer {
		if i := slices.IndexFunc(up, func(o liveServer) bool { return o.Address == address }); i >= 0 {
			return up[i]
		}
		return liveServer{}
	}
	primary := find(g.Primary())
	order := slices.Compare(s.series(), primary.series())
	if order == 0 || s.series() == nil || primary.series() == nil || !s.mayLead { // an observer may try another version for long
		return nil
	}
	own, theirs := s.Rehearsal.Series, primary.Rehearsal.Series
	if order < 0 {
		f := finding.SeriesDiffers.New("it runs %s and the primary %s. There is no way back: no switchover goes to the older version, and its replication may stop", own, theirs)
		f.Remedy = fmt.Sprintf("Next step: upgrade %s to %s. Then take a full backup.", s.Address, theirs)
		return located(g, s.Address, []api.Finding{f})
	}
	f := finding.SeriesDiffers.New("it runs %s and the primary %s. The point of no return is the first switchover or failover to %[1]s", own, theirs)
	f.Remedy = fmt.Sprintf("Next step: `zeroctl switchover %s`. After it there is no way back to %s.", g.Name, theirs)
	for _, address := range g.Datasources {
		switch other := find(address); {
		case address == primary.Address:
		case other.series() == nil:
			f.Remedy = fmt.Sprintf("Next step: bring %s back, on %s and out of maintenance mode.", address, own)
			return located(g, s.Address, []api.Finding{f})
		case !other.Receiving || other.LagMS < 0: // the next server may be the only one that acknowledges
			f.Remedy = fmt.Sprintf("Next step: wait until %s replicates again.", address)
			return located(g, s.Address, []api.Finding{f})
		case slices.Compare(other.series(), s.series()) < 0:
			f.Remedy = fmt.Sprintf("Next step: upgrade %s to %s. To go back instead, install %s on %s and rebuild it.", address, own, theirs, s.Address)
		}
	}
	return located(g, s.Address, []api.Finding{f})
}
