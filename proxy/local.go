package proxy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

func (c *Config) isLocal() bool { return c.Accounts != nil && c.Accounts() != "" }

// serves reports whether this proxy is for an account. The keepers give a local proxy no password of the others.
func (c *Config) serves(account string) bool {
	return !c.isLocal() || slices.Contains(strings.Split(c.Accounts(), ","), account)
}

// narrow reduces a configuration to what a local proxy uses.
func (c *Config) narrow(parsed *conf.Config) {
	if !c.isLocal() {
		return
	}
	parsed.Users = slices.DeleteFunc(parsed.Users, func(u conf.User) bool { return !c.serves(u.Name) })
	parsed.StopService = conf.StopService{} // its clients have no other proxy
	for i := range parsed.HostGroups {
		parsed.HostGroups[i].ClientAddress = false // the servers see the clients' host already, and 127.0.0.1 would mean their own
	}
}

// Troubles says, in sorted sentences, what keeps this proxy's clients from writing now or after a switch.
func (p *Proxy) Troubles() (list []string) {
	add := func(format string, args ...any) { list = append(list, fmt.Sprintf(format, args...)) }
	if err := p.Ready(); err != nil {
		add("the proxy is not ready: %v", err)
	}
	if p.Silence() > p.times().Lease {
		add("no keeper answers: check the route to the keepers' port")
	}
	groups := p.Groups()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.confError != "" {
		add("the proxy refused a configuration: %s", p.confError)
	}
	probes := p.findings()
	for _, g := range groups {
		probe, probed := probes[g.Name]
		now, _ := p.LookupGroup(g.Name)
		switch {
		case now.Site.Role == api.SiteFrozen:
			add("%s is frozen at this site, because the other site was promoted", g.Name)
		case !g.Open || g.Lease == 0:
			add("writes to %s are held", g.Name)
		case !probed || probe.Failures == 0 && probe.LastSuccessMS < 0:
			add("the primary of %s has not answered yet", g.Name)
		case probe.Failures > 0:
			add("the primary %s does not answer: %s", probe.Address, probe.Error)
		case probe.ReadOnly && now.Site.Writes():
			add("the primary %s is read-only", probe.Address)
		}
		for address, why := range probe.NoLogin {
			add("the proxy cannot log in to %s: %s", address, why)
		}
		if probe.Users != nil {
			for user, why := range probe.Users.Locked {
				add("user %s is locked out: %s", user, why)
			}
			for user, why := range probe.Users.Refused[probe.Address] {
				add("user %s cannot log in: %s", user, why)
			}
		}
	}
	slices.Sort(list)
	return list
}
