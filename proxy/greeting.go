package proxy

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// Greeting returns the greeting of the first host group's primary, because a client names its user
// only afterwards. Groups whose greeting is unknown are skipped. The greeting offers only
// capabilities that all known primaries have. A status flag on which they differ has its default.
func (p *Proxy) Greeting() mysql.ServerGreeting {
	now := p.live.Load()
	if now.conf == nil {
		return mysql.ServerGreeting{}
	}
	var common mysql.ServerGreeting
	for i := range now.conf.HostGroups {
		if g := now.groups[now.conf.HostGroups[i].Name].greeting.Load(); g != nil {
			if common.Version == "" {
				common = *g
			}
			common.Extended &= g.Extended
			common.QueryAttributes = common.QueryAttributes && g.QueryAttributes
			common.NoAutocommit = common.NoAutocommit && g.NoAutocommit
			common.NoBackslashEscapes = common.NoBackslashEscapes && g.NoBackslashEscapes
			common.ANSIQuotes = common.ANSIQuotes && g.ANSIQuotes
		}
	}
	if slices.ContainsFunc(now.conf.HostGroups, func(g conf.HostGroup) bool { return g.Flavor == api.FlavorMySQL }) {
		common.Extended = 0 // MySQL has none of MariaDB's capabilities
		if common.Version == "" && now.conf.HostGroups[0].Flavor == api.FlavorMySQL {
			return unseenMySQL
		}
	}
	return common
}

// unseenMySQL is the greeting of a MySQL group until a server has answered: the oldest supported version, with its default collation.
var unseenMySQL = mysql.ServerGreeting{Version: "8.0.33-zero", Collation: 255}

// AwaitGreeting waits until each host group's primary has been probed once, for at most a second. A
// proxy that has just started would otherwise greet with a stored or a default greeting.
func (p *Proxy) AwaitGreeting(ctx context.Context) {
	var timeout <-chan time.Time // most logins need no timer
	for _, g := range p.live.Load().groups {
		select {
		case <-g.probed:
			continue
		default:
		}
		if timeout == nil {
			timeout = time.After(probeFloor)
		}
		select {
		case <-g.probed:
		case <-timeout:
			return
		case <-ctx.Done():
			return
		}
	}
}

// greeted records the primary's greeting in memory, so that probes never wait for the disk.
func (g *group) greeted(greeting mysql.ServerGreeting) {
	if greeting.Version != "" {
		g.greeting.Store(&greeting)
	}
}

// keepGreeting stores the greeting on disk, for a start that reaches no server. The caller holds
// g.mu.
func (g *group) keepGreeting() {
	greeting := g.greeting.Load()
	if greeting == nil || *greeting == g.state.Greeting {
		return
	}
	next := g.state
	next.Greeting = *greeting
	if err := g.keep(next); err != nil {
		g.state.Greeting = *greeting // the next change of the state tries again
		g.log.Warn("cannot store the primary's greeting: a start that reaches no server uses the previous greeting", "group", g.name, "error", err)
	}
}
