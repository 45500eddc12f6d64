package healthy

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

var daemonEntries = []*entry{
	{name: "replica-down", kinds: kinds("server-down"), uses: outage, do: func(s *site, r *server) effect {
		s.must(r.Kill())
		return effect{undo: func() { s.must(r.boot(s.Context())) }}
	}},
	{name: "replica-frozen", kinds: kinds("server-hangs"), uses: outage, do: func(s *site, r *server) effect {
		s.must(r.Pause(s.Context()))
		return effect{undo: func() { s.must(r.Resume()) }}
	}},
	{name: "agent-down", kinds: kinds("agent-silent"), uses: outage | startup, do: func(s *site, r *server) effect {
		s.must(r.agent.Kill())
		return effect{undo: func() { s.must(r.agent.Launch()) }}
	}},
	{name: "proxy-down", kinds: kinds("proxy-down", "proxy-disconnected"), uses: outage | startup, do: func(s *site, _ *server) effect {
		s.must(s.proxies[1].Kill())
		return effect{subject: "p2", undo: func() { s.must(s.proxies[1].Launch()) }}
	}},
	{name: "keeper-down", kinds: kinds("keeper-unreachable"), uses: outage | startup, do: func(s *site, _ *server) effect {
		k := s.followingKeeper()
		s.must(k.Kill())
		return effect{subject: k.Name(), undo: func() { s.must(k.Launch()) }}
	}},
	{name: "keepers-empty", kinds: kinds("keepers-empty"), uses: outage | choice | startup, do: func(s *site, _ *server) effect {
		for _, k := range s.keepers {
			s.must(k.Kill())
			s.wipe(s.volumeOf(k))
		}
		s.must(fleet.StartAll(s.Context(), s.keepers...))
		return effect{subject: "cluster", undo: s.push}
	}},
	{name: "twin-proxy", kinds: kinds("twin-proxy"), uses: spare | startup, do: func(s *site, _ *server) effect {
		twin := s.newProxy("twin", spareHost, "--name", "p1")
		s.copyIdentity(s.proxies[0], twin)
		s.must(twin.Launch())
		twin.ExpectEnd()
		return effect{subject: "p1", undo: func() { s.must(twin.Kill()) }}
	}},
	{name: "twin-agent", kinds: kinds("twin-agent"), uses: spare | history, do: func(s *site, r *server) effect {
		twin := s.spareServer().agent // a copy of the replica's host, with the replica's settings
		s.copyIdentity(r.agent, twin)
		s.must(twin.Launch("--name", r.agent.Name(), "--mysql", r.Addr()))
		twin.ExpectEnd()
		return effect{undo: func() { s.must(twin.Kill()) }}
	}},
	{name: "keeper-with-other-lease", kinds: kinds("keeper-settings-differ"), uses: outage | startup, do: func(s *site, _ *server) effect {
		k := s.followingKeeper()
		s.must(k.Restart(s.Context(), "--lease", "3s"))
		return effect{subject: k.Name(), undo: func() { s.must(k.Restart(s.Context())) }}
	}},
	{name: "failsafe-with-wrong-token", kinds: kinds("lend-refused"), uses: outage | sound, open: true, do: func(s *site, _ *server) effect {
		s.must(s.proxies[0].Restart(s.Context(), "--lend-token-ref", s.secret("wrong", "wrong")))
		return effect{subject: "p1", undo: func() { s.must(s.proxies[0].Restart(s.Context())) }}
	}},
	{name: "veto-program-missing", kinds: kinds("veto-broken"), uses: startup, do: func(s *site, _ *server) effect {
		return effect{subject: "gate", undo: s.hide(s.path("gate"))}
	}},

	{name: "agent-restarted", do: func(s *site, r *server) effect {
		s.must(r.agent.Restart(s.Context()))
		s.recovers()
		return effect{}
	}},
	{name: "agent-lost-its-memory", do: func(s *site, r *server) effect {
		s.must(r.agent.Stop(s.Context()))
		s.wipe(s.volumeOf(r.agent))
		s.must(r.agent.Start(s.Context()))
		s.recovers()
		return effect{}
	}},
	{name: "replica-crashed-once", uses: outage, do: func(s *site, r *server) effect {
		s.must(r.Kill())
		s.must(r.boot(s.Context()))
		s.must(r.WaitCaughtUp(s.Context(), s.primary().Maria))
		s.recovers()
		return effect{}
	}},
	{name: "proxy-crashed-once", do: func(s *site, _ *server) effect {
		s.must(s.proxies[0].Kill())
		s.must(s.proxies[0].Start(s.Context()))
		s.recovers()
		return effect{}
	}},
	{name: "leader-restarted", do: func(s *site, _ *server) effect {
		s.must(s.leader().Restart(s.Context()))
		s.recovers()
		return effect{}
	}},
	{name: "group-restarted", uses: outage | choice, do: func(s *site, _ *server) effect {
		s.ctl("group", "restart", group)
		s.recovers()
		return effect{}
	}},
	{name: "leader-dies-too", uses: lastMoment, do: func(s *site, _ *server) effect {
		return effect{afterDeath: func() { s.must(s.leader().Kill()) }}
	}},
}

func (s *site) leader() *fleet.Keeper {
	leader, err := s.fleet.Leader(s.Context())
	s.must(err)
	return leader
}

func (s *site) followingKeeper() *fleet.Keeper {
	return s.keepers[(slices.Index(s.keepers, s.leader())+1)%len(s.keepers)]
}

// copyIdentity gives a twin what the image of a host would hold. The keepers enrol no second key for a name.
func (s *site) copyIdentity(from, to interface{ Name() string }) {
	if s.fleet.Closed() {
		s.sh(`cp -a "$1/trust" "$2"`, s.volumeOf(from), s.volumeOf(to))
	}
}

// wipe empties a volume.
func (s *site) wipe(volume string) {
	files, err := os.ReadDir(volume)
	s.must(err)
	for _, f := range files {
		s.must(os.RemoveAll(filepath.Join(volume, f.Name())))
	}
}
