package configs

import (
	"cmp"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// checkFlavors refuses a flavour that contradicts a group's servers, and a new MySQL group that a proxy cannot serve.
// A lost key or a rollback to an early version would otherwise leave the primary without an agent that opens it.
func (pub *Publisher) checkFlavors(state *fsm.State, p *fsm.PublishConfig) error {
	for i := range p.Groups {
		spec := &p.Groups[i]
		flavor, row := cmp.Or(spec.Flavor, api.FlavorMariaDB), cmp.Or(formerRow(state, spec), state.Group(spec.Name))
		if row != nil && cmp.Or(row.Flavor, api.FlavorMariaDB) == flavor {
			continue
		}
		for _, address := range spec.Datasources {
			if runs := pub.Presence.Agent(address).Flavor; row != nil && runs != "" && runs != flavor {
				return api.Errorf(api.ConfigCheck, "host group %s would become %s, but %s runs %s: write `flavor: %s`", spec.Name, flavor, address, runs, runs)
			}
		}
		for _, proxy := range pub.Voters.Active(state, p.Cluster) {
			if beat := pub.Presence.Proxy(proxy); flavor == api.FlavorMySQL && beat.Fresh() && !beat.KnowsFlavor {
				return api.Errorf(api.UpgradeFirst, "proxy %s (version %s) is too old for the MySQL host group %s: upgrade it", proxy.ID, proxy.Version, spec.Name)
			}
		}
	}
	return nil
}

// untilUpgraded says how to write a configuration that older keepers accept, or returns "".
func untilUpgraded(p *fsm.PublishConfig) string {
	if len(p.UnconfirmedRetention) > 0 {
		return "a new backup retention below one day must be confirmed at once, with `zeroctl backup enable GROUP --retention TIME --retention-confirmed TIME`"
	}
	if p.LaterValues {
		return "keep settings such as binlog_expire_logs_seconds in my.cnf, and write sizes as 1536M and durations as 14d"
	}
	if p.Groups[0].Settings.ServiceAddress != "" {
		return "leave the key service_address out"
	}
	if s := p.Groups[0].Settings; s.AccountsKey && s.Edition < 3 { // from that edition on, every document has the key
		return "leave the key server_accounts out"
	}
	if p.Notify {
		return "leave out the list notify"
	}
	if p.Groups[0].Settings.Edition > 0 {
		return "leave the key `edition` out"
	}
	if p.Sessions {
		return "leave out the keys of level 17, such as replay"
	}
	if p.Backup {
		return "leave out the section backup, and give the agents --backup-storage"
	}
	if p.Routing {
		return "leave out the keys of level 13, such as pool"
	}
	for _, spec := range p.Groups {
		switch spec.Flavor {
		case api.FlavorMySQL:
			return ""
		case api.FlavorMariaDB:
			return "leave the key flavor out"
		}
	}
	if p.Extended {
		return basicSyntax
	}
	return ""
}
