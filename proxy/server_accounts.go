package proxy

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

// OwnedUsers returns a user without a password for each host group whose own account of that name may log in. An entry of
// the configuration chooses the group. An entry with a password leaves none, even while that password is unreadable.
func (p *Proxy) OwnedUsers(name string) (list []mysql.User) {
	now := p.live.Load()
	entry, configured := now.configured(name)
	if now.conf == nil || !p.cfg.serves(name) || configured && !entry.ServerOwned {
		return nil
	}
	for i := range now.conf.HostGroups {
		g := &now.conf.HostGroups[i]
		if g.ServerAccounts && name != g.User && (!configured || entry.HostGroup == g.Name) {
			u := keysOf(&entry)
			u.Name, u.HostGroup, u.UnpinAfterRoutines = name, g.Name, now.conf.UnpinAfterRoutines
			list = append(list, u)
		}
	}
	return list
}

// keysOf returns a configured user without its passwords.
func keysOf(u *conf.User) mysql.User {
	return mysql.User{Name: u.Name, HostGroup: u.HostGroup, MaxConnections: u.MaxConnections, RequireTLS: u.RequireTLS, Networks: u.Networks,
		ReadSplit: u.ReadSplit, MaxStaleness: u.MaxStaleness, SplitTransactions: u.SplitTransactions, Replay: u.Replay, ReadBinlog: u.ReadBinlog}
}

// Servers returns the addresses of a host group's servers.
func (p *Proxy) Servers(group string) []string {
	if c := p.live.Load().conf; c != nil {
		if g, ok := c.HostGroup(group); ok {
			return g.Addresses()
		}
	}
	return nil
}

// provenUsers are the servers' accounts that test logins can use, because a client has brought the password.
func (p *Proxy) provenUsers(group string) []mysql.User {
	if clients, ok := p.clients.(*mysql.Server); ok {
		return clients.ProvenUsers(group)
	}
	return nil
}

// accountChecks reads the accounts of each server, because a replica may serve reads or become the primary.
func (p *Proxy) accountChecks() (list []drill.Check) {
	c := p.live.Load().conf
	if c == nil {
		return nil
	}
	for i := range c.HostGroups {
		g := &c.HostGroups[i]
		if !g.ServerAccounts {
			continue
		}
		if clients, ok := p.clients.(*mysql.Server); ok {
			try := func(ctx context.Context) ([]api.Finding, error) { return refusedAccounts(ctx, clients, g.Name), nil }
			list = append(list, drill.Check{Name: "the refused accounts of " + g.Name, Prompt: true, Try: try})
		}
		for _, address := range g.Addresses() {
			try := func(ctx context.Context) ([]api.Finding, error) { return p.tryAccounts(ctx, g.Name, address) }
			list = append(list, drill.Check{Name: "the accounts of " + address, Try: try})
		}
	}
	return list
}

// accountsNamed bounds the findings about refused accounts.
const accountsNamed = 10

func refusedAccounts(ctx context.Context, clients *mysql.Server, group string) (found []api.Finding) {
	reasons := clients.RefusedAccounts(ctx, group)
	for _, reason := range reasons[:min(len(reasons), accountsNamed)] {
		found = append(found, finding.AccountRefused.New("it has refused a login to host group %s despite the right password: %s", group, reason))
	}
	if more := len(reasons) - accountsNamed; more > 0 {
		found = append(found, finding.AccountRefused.New("it has refused %d more accounts of host group %s, which are named once those are fixed", more, group))
	}
	return found
}

// proceduresGrace lets an agent create the procedures after server_accounts is turned on.
const proceduresGrace = 2 * time.Second

func (p *Proxy) tryAccounts(ctx context.Context, group, address string) ([]api.Finding, error) {
	a, d := p.live.Load().accounts[group], p.dialer(group)
	refusal, err := d.RefusesAccounts(ctx, address, a.user, a.password)
	if refusal != nil && wait.Sleep(ctx, proceduresGrace) {
		if again, err := d.RefusesAccounts(ctx, address, a.user, a.password); err == nil && ctx.Err() == nil {
			refusal = again
		}
	}
	if refusal == nil {
		return nil, err
	}
	return []api.Finding{finding.AccountsUnreadable.New(
		"it cannot read the accounts of %s in host group %s, so only users with a configured password log in there: %s", address, group, because(refusal))}, nil
}

// clientAddress says whether this proxy tells a group's servers each client's address.
type clientAddress struct{ passed, optional bool }

func (p *Proxy) clientAddressOf(c *conf.Config, g *conf.HostGroup) clientAddress {
	listed := !g.ClientAddressAuto || slices.Contains(c.DatabaseHosts(), hostOf(p.cfg.Address))
	return clientAddress{g.ClientAddress && listed, g.ClientAddressAuto}
}
