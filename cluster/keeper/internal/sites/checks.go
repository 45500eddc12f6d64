package sites

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/internal/suspension"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

const maxAddresses = 16

// checkFleet refuses a fleet with a daemon that would ignore the group's role. A silent old daemon gets no grant when it returns.
func (s *Sites) checkFleet(state *fsm.State, g *fsm.HostGroup) error {
	if s.Env.Trust.External() {
		return refused("keepers with an own PKI cannot seal a source's password: a source and a second site need zero's own CA")
	}
	if err := suspension.Refuse(state, "takes no source and no second site"); err != nil {
		return err
	}
	var old []string
	if !propose.Supported(s.Env, &fsm.ChangeSite{}) {
		old = append(old, "the keepers")
	}
	for _, address := range g.Datasources {
		switch beat := s.Presence.Agent(address); {
		case !beat.Heard && !beat.Silent:
			return api.Errorf(api.NotReady, "the new leader has not heard the agent of %s yet: try again", address)
		case beat.Heard && beat.Site == nil:
			old = append(old, "the agent of "+address)
		}
	}
	for _, p := range state.AllProxies(g.Cluster) {
		if beat := s.Presence.Proxy(p); beat.Fresh() && !beat.KnowsSites {
			old = append(old, "proxy "+p.ID)
		}
	}
	if len(old) > 0 {
		return api.Errorf(api.UpgradeFirst, "upgrade these first, which know no second site: %s", strings.Join(old, ", "))
	}
	return nil
}

// checkPair refuses two fleets that cannot replicate from each other.
func checkPair(own, other report) error {
	switch {
	case own.Cluster == other.Cluster:
		return refused("this fleet has made the invitation itself: run `zeroctl site follow` at the other site")
	case own.Flavor != other.Flavor:
		return refused("one site runs MySQL and the other MariaDB: set up the standby with the main site's flavor")
	}
	for _, id := range other.ServerIDs {
		if slices.Contains(own.ServerIDs, id) {
			return refused("both sites have a server with the id %s, which would skip the other's writes: change server_id at the standby, and restart that server", id)
		}
	}
	return nil
}

func checkAddresses(list []string) error {
	if len(list) > maxAddresses {
		return api.Errorf(api.BadRequest, "%d addresses are given, and the limit is %d", len(list), maxAddresses)
	}
	for _, address := range list {
		host, port, _ := net.SplitHostPort(address)
		odd := strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || r == ',' })
		if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 || host == "" || len(host) > 255 || odd {
			return api.Errorf(api.BadRequest, "the address %.80q is not HOST:PORT", address)
		}
	}
	return nil
}

// reachedAt returns this site's recorded addresses after an operator's request.
func reachedAt(old fsm.SiteAddresses, given site.Reached) (fsm.SiteAddresses, error) {
	return fsm.SiteAddresses{Keepers: cmp.Or(joined(given.Keepers), old.Keepers), Proxies: cmp.Or(joined(given.Proxies), old.Proxies)},
		cmp.Or(checkAddresses(given.Keepers), checkAddresses(given.Proxies))
}
