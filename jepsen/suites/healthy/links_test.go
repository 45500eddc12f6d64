package healthy

import (
	"slices"

	"github.com/zerokeeper/zero/jepsen/fault"
)

// Each cut drops one direction only, so the other end still believes in its connections.
var linkEntries = []*entry{
	{name: "replicas-cannot-meet", kinds: kinds("source-refused"), uses: outage, do: func(s *site, r *server) effect {
		return effect{undo: s.cut(r.host, s.other(r).host)}
	}},
	{name: "replica-cannot-hear-primary", kinds: kinds("replication-broken"), uses: outage, do: func(s *site, r *server) effect {
		return effect{undo: s.cut(r.host, s.primary().host)}
	}},
	{name: "primary-cannot-hear-replica", kinds: kinds("replication-broken"), uses: outage, do: func(s *site, r *server) effect {
		return effect{undo: s.cut(s.primary().host, r.host)}
	}},
	{name: "proxies-cannot-reach-replica", kinds: kinds("probe-refused"), uses: outage, do: func(s *site, r *server) effect {
		return effect{undo: s.cut(r.host, proxyHost, proxyHost+1)}
	}},
	{name: "agent-cannot-hear-keepers", kinds: kinds("agent-silent"), uses: outage, do: func(s *site, r *server) effect {
		return effect{undo: s.cut(r.host, keeperHost, keeperHost+1, keeperHost+2)}
	}},
	{name: "following-keepers-cannot-meet", kinds: kinds("keeper-route-broken"), uses: outage, do: func(s *site, _ *server) effect {
		leader := slices.Index(s.keepers, s.leader())
		deaf, other := (leader+1)%3, (leader+2)%3
		return effect{subject: s.keepers[deaf].Name(), undo: s.cut(keeperHost+deaf, keeperHost+other)}
	}},
	{name: "proxies-cannot-reach-next-leader", kinds: kinds("keeper-route-broken"), uses: outage, do: func(s *site, _ *server) effect {
		k := s.followingKeeper()
		return effect{subject: k.Name(), undo: s.cut(keeperHost+slices.Index(s.keepers, k), proxyHost, proxyHost+1)}
	}},

	{name: "proxies-cannot-meet", do: func(s *site, _ *server) effect {
		s.cut(proxyHost, proxyHost+1)
		return effect{}
	}},
	{name: "lossy-replica-link", do: func(s *site, r *server) effect {
		s.disturb(fault.Rule{Loss: 0.01}, fault.Pair{From: s.primary().host, To: r.host})
		return effect{}
	}},
	{name: "one-replica-ahead", uses: lastMoment | choice, do: func(s *site, r *server) effect {
		return effect{beforeDeath: func() { s.leaveBehind(r) }}
	}},
}

// leaveBehind lets the other replicas get ahead of r.
func (s *site) leaveBehind(r *server) {
	if r != s.primary() { // a remedy may have promoted it
		s.cut(r.host, s.primary().host)
		s.writes(6)
	}
}
