package healthy

import (
	"errors"
	"slices"
	"strings"
)

var roleEntries = []*entry{
	{name: "brake", kinds: kinds("brake"), do: func(s *site, _ *server) effect {
		s.ctl("brake", "on", "--reason", "work on the network")
		return effect{subject: "cluster"}
	}},
	{name: "maintenance", kinds: kinds("maintenance"), do: func(s *site, _ *server) effect {
		s.ctl("group", "maintenance", group, "on", "--reason", "new disks")
		return effect{subject: group}
	}},
	{name: "earlier-failover", kinds: kinds("failover-unreviewed"), uses: outage | choice | sound, do: func(s *site, _ *server) effect {
		s.set("failovers_per_hour", "0") // failover would otherwise arm itself
		old := s.primary()
		s.must(old.Kill())
		s.must(s.tookOver(old))
		s.must(old.boot(s.Context()))
		return effect{subject: group}
	}},
	{name: "never-any-replica", kinds: kinds("failover-obstacle"), uses: choice | sound, do: func(s *site, r *server) effect {
		return effect{subject: group, undo: s.set("never", addresses(r, s.other(r)))}
	}},
	{name: "hands-off-one-of-two", kinds: kinds("failover-unacknowledged"), uses: outage | choice, do: func(s *site, r *server) effect {
		s.handsOff(r)
		return effect{subject: group}
	}},
	{name: "zone-rule-in-one-zone", kinds: kinds("zone-unacknowledged"), uses: outage | choice | sound, do: func(s *site, _ *server) effect {
		s.set("cross_zone_ack", "true")
		s.recovers()
		s.must(s.server(follower).agent.Restart(s.Context(), "--zone", "a"))
		return effect{subject: group}
	}},

	{name: "never-replica-ahead", uses: choice | lastMoment, do: func(s *site, r *server) effect {
		s.set("never", addresses(s.other(r)))
		return s.winsFromBehind(r)
	}},
	{name: "preferred-replica-behind", uses: choice | lastMoment, do: func(s *site, r *server) effect {
		s.set("prefer", addresses(r))
		return s.winsFromBehind(r)
	}},
	{name: "far-zone-ahead", uses: choice | lastMoment, do: func(s *site, _ *server) effect {
		return s.winsFromBehind(s.server(candidate))
	}},
	{name: "failover-by-hand", uses: choice, do: func(s *site, _ *server) effect {
		s.set("auto_failover", "false")
		return effect{afterDeath: s.failOverByHand}
	}},
	{name: "no-failsafe", do: func(s *site, _ *server) effect {
		s.set("failsafe", "false")
		return effect{}
	}},
	{name: "planned-switch", uses: choice, do: func(s *site, r *server) effect {
		_, err := s.fleet.Switch(s.Context(), group, slices.Index(s.servers, r), "kernel update")
		s.must(err)
		s.recovers()
		return effect{}
	}},
	{name: "fourth-replica", uses: spare | history | choice, do: func(s *site, _ *server) effect {
		s.join(s.spareServer())
		return effect{}
	}},
	observer("observer", func(*server) {}),
	observer("delayed-observer", func(r *server) { r.whileStopped("CHANGE MASTER TO MASTER_DELAY=5") }),
	observer("filtered-observer", func(r *server) {
		r.whileStopped(ignoreWrites)
		r.filtered = true
	}),
	{name: "hands-off", uses: spare | history | choice | outage, do: func(s *site, r *server) effect {
		s.join(s.spareServer())
		s.handsOff(r)
		stopped := r.value("SELECT @@gtid_slave_pos")
		return effect{afterFailover: func(*server) {
			s.must(expect(r.value("SELECT @@gtid_slave_pos") == stopped, "%s has replicated, although it was out of zero's hands", r.Name()))
			s.ctl("group", "hands-off", group, r.Addr(), "off")
		}}
	}},
	{name: "zone-rule", uses: choice, do: func(s *site, _ *server) effect {
		s.set("cross_zone_ack", "true")
		s.recovers()
		return effect{}
	}},
	{name: "whole-zone-lost", uses: spare | history | choice | lastMoment, do: func(s *site, _ *server) effect {
		s.join(s.spareServer())
		s.set("cross_zone_ack", "true")
		s.recovers()
		return effect{beforeDeath: func() {
			neighbour := s.server(candidate)
			s.isolate(neighbour.host)
			s.must(neighbour.Kill())
		}}
	}},
}

// observer adds a fourth server as an observer.
func observer(name string, prepare func(*server)) *entry {
	return &entry{name: name, uses: spare | history | choice, do: func(s *site, _ *server) effect {
		r := s.spareServer()
		prepare(r)
		s.observer = r
		s.join(r)
		return effect{afterFailover: func(promoted *server) {
			s.must(expect(promoted != r, "the failover promoted the observer"))
			s.await(func() error {
				row, err := r.ReplicaStatus(s.Context())
				return errors.Join(err, expect(row["Master_Host"] == promoted.Host().IP() && row["Slave_IO_Running"] == "Yes", "the observer does not follow"))
			})
			s.must(expect(r.value("SELECT @@rpl_semi_sync_slave_enabled") == "0", "the observer acknowledges"))
		}}
	}}
}

// handsOff takes a replica out of zero's hands, and stops its replication.
func (s *site) handsOff(r *server) {
	s.ctl("group", "hands-off", group, r.Addr(), "on", "--reason", "keep a dropped table")
	r.sql("STOP SLAVE")
	s.handedOff = r
}

func addresses(servers ...*server) string {
	var list []string
	for _, r := range servers {
		list = append(list, r.Addr())
	}
	return `"` + strings.Join(list, ", ") + `"`
}

// winsFromBehind demands that r is promoted, although another replica has received more.
func (s *site) winsFromBehind(r *server) effect {
	return effect{
		beforeDeath: func() { s.leaveBehind(r) },
		afterFailover: func(promoted *server) {
			s.must(expect(promoted == r, "the failover promoted %s, want %s", promoted.Name(), r.Name()))
		},
	}
}

func (s *site) failOverByHand() {
	s.ctl("switch", "start", "--group", group, "--failover", "--reason", "the primary is down")
}
