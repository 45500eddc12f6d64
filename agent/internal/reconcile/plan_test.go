package reconcile

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	own     = "127.0.0.1:3301" // the server under test
	primary = "127.0.0.1:3302"
	other   = "127.0.0.1:3303"
)

// TestCompareWith checks R14: what a grant asks of a server as it is.
func TestCompareWith(t *testing.T) {
	with := func(s mysql.State, change func(*mysql.State)) mysql.State {
		change(&s)
		return s
	}
	source := func(address, io, sql string) func(*mysql.State) {
		return func(s *mysql.State) {
			s.Replication = replicating(address)
			s.Replication.IORunning, s.Replication.SQLRunning = io, sql
		}
	}
	idle := func(committed uint64, address string) api.Grant {
		return grant(stamp(5, api.StepIdle), committed, address, true)
	}
	ignoring := func(io, servers string, id uint32) mysql.State {
		s := with(replica(), source(primary, io, "Yes"))
		s.Flavor, s.ServerID, s.Replication.SourceServerID, s.Replication.IgnoredServers = mysql.MySQL, id, 2, servers
		return s
	}
	byHand := func(address, io string) mysql.State {
		s := with(replica(), source(address, io, "No"))
		s.Replication.StoppedByHand = true
		return s
	}
	known := idle(3, primary)
	known.Primary.ServerID = "2"
	for _, test := range []struct {
		name     string
		grant    api.Grant
		state    mysql.State
		prepared uint64
		do       action
		alarm    string // part of it
		paused   bool
	}{
		{name: "the primary, as it is to be", grant: idle(3, own), state: writable()},
		{name: "the primary, after a start", grant: idle(3, own), state: fenced(), do: promote},
		{name: "the primary of a new group", grant: idle(0, own), state: fenced(), do: promote},
		{name: "committed and prepared", grant: grant(stamp(5, api.StepPromoting), 5, own, true), state: replica(), prepared: 5, do: promote},
		{name: "committed, prepared for another", grant: idle(5, own), state: replica(), prepared: 4, alarm: "it replicates from " + primary},
		{name: "a replica named by active_write", grant: idle(0, own), state: replica(), alarm: "correct active_write"},
		{name: "the primary while it is held", grant: grant(stamp(5, api.StepFencing), 3, own, false), state: fenced(), paused: true},
		{name: "the primary in stopping", grant: grant(stamp(5, api.StepStopping), 3, own, true), state: fenced(), paused: true},
		{name: "the primary in catching-up", grant: grant(stamp(5, api.StepCatchingUp), 3, own, true), state: fenced(), paused: true},
		{name: "the primary of a switch that is rolled back", grant: grant(stamp(5, api.StepRollingBack), 3, own, true), state: fenced(), do: promote},

		{name: "a replica, as it is to be", grant: idle(3, primary), state: replica()},
		{name: "not the primary, writable", grant: idle(3, primary), state: writable(), do: setReadOnly, paused: true},
		{name: "not the primary, writable in a switch", grant: grant(stamp(5, api.StepCatchingUp), 3, primary, false), state: writable(), do: setReadOnly, paused: true},
		{name: "the old primary", grant: idle(3, primary), state: fenced(), do: follow},
		{name: "the old primary, right after the commit", grant: grant(stamp(5, api.StepPromoting), 5, primary, true), state: fenced(), do: follow},
		{name: "a replica of another", grant: idle(3, primary), state: with(replica(), source(other, "Yes", "Yes")), do: follow},
		{name: "a replica that was stopped", grant: idle(3, primary), state: with(replica(), source(primary, "No", "No")), do: follow},
		{name: "an applier that a person has stopped", grant: idle(3, primary), state: byHand(primary, "Yes")},
		{name: "the same, with the receiver", grant: idle(3, primary), state: byHand(primary, "No"), do: follow},
		{name: "the same, after a switch", grant: idle(3, primary), state: byHand(other, "Yes"), do: follow},
		{name: "a replica that has stopped applying", grant: idle(3, primary), state: with(replica(), source(primary, "Yes", "No")), do: follow},
		{name: "a replica that cannot connect", grant: idle(3, primary), state: with(replica(), source(primary, "Connecting", "Yes"))},
		{name: "a replica that says why it cannot connect", grant: idle(3, primary), state: with(replica(), func(s *mysql.State) {
			source(primary, "Connecting", "Yes")(s)
			s.Replication.IOErrno, s.Replication.IOError = 2003, "refused"
		}), alarm: "does not receive from " + primary},
		{name: "a replica ahead of the primary, whose receiver has yet to stop", grant: idle(3, primary), state: with(replica(), func(s *mysql.State) {
			s.Replication.IOErrno, s.Replication.IOError = 1236, "GTID 0-1-8, which is not in the master's binlog"
		}), do: follow},
		{name: "the same, behind purged logs", grant: idle(3, primary), state: with(replica(), func(s *mysql.State) {
			s.Replication.IOErrno, s.Replication.IOError = 1236, "required binlog files have been purged"
		}), do: follow},
		{name: "no replica of a new group", grant: idle(0, primary), state: fenced(), alarm: "does not replicate from " + primary},
		{name: "a replica of another in a new group", grant: idle(0, primary), state: with(replica(), source(other, "Yes", "Yes")), do: followIfSameServer, alarm: "replicates from " + other},
		{name: "another server under the primary's name", grant: known, state: with(replica(), func(s *mysql.State) { s.Replication.SourceServerID = 9 }), alarm: "has the server_id 9"},
		{name: "a replica of the server that is known", grant: known, state: with(replica(), func(s *mysql.State) { s.Replication.SourceServerID = 2 })},
		{name: "a replica that ignores the primary", grant: known, state: ignoring("Yes", "12, 2", 3), do: stopReceiving, paused: true},
		{name: "the same, stopped", grant: known, state: ignoring("No", "12, 2", 3), alarm: "IGNORE_SERVER_IDS=()"},
		{name: "a replica that ignores others", grant: known, state: ignoring("Yes", "12, 22", 3)},
		{name: "a replica that took the primary's server_id", grant: known, state: ignoring("Yes", "", 2), do: stopReceiving, paused: true},
		{name: "an empty server", grant: idle(3, primary), state: with(fenced(), func(s *mysql.State) { s.GTIDBinlogState = "" }), alarm: "clone it"},
		{name: "the old primary, before the commit", grant: grant(stamp(5, api.StepFencing), 3, primary, false), state: fenced(), paused: true},
		{name: "a broken replica in a rollback", grant: grant(stamp(5, api.StepRollingBack), 3, primary, true), state: with(replica(), source(primary, "Yes", "No")), paused: true},
		{name: "a stopped replica in a rollback", grant: grant(stamp(5, api.StepRollingBack), 3, primary, true), state: with(replica(), source(primary, "No", "No")), do: follow},
	} {
		m := rolestate.Memory{Address: own, HostGroup: "orders", Prepared: test.prepared}
		p := compareWith(m, test.grant, test.state)
		if p.do != test.do || p.paused != test.paused || (p.alarm == "") != (test.alarm == "") || !strings.Contains(p.alarm, test.alarm) {
			t.Errorf("%s: %+v, want action %d, paused %v, alarm %q", test.name, p, test.do, test.paused, test.alarm)
		}
	}
}

// replica is a healthy replica of the primary.
func replica() mysql.State {
	return mysql.State{Address: own, Reachable: true, Identity: "7", Version: "10.11.6-MariaDB", ReadOnly: true, GTIDBinlogState: "0-1-5", Replication: replicating(primary)}
}

// writable is a healthy primary.
func writable() mysql.State {
	return mysql.State{Address: own, Reachable: true, Identity: "7", Version: "10.11.6-MariaDB", GTIDBinlogState: "0-1-5", SemiSync: mysql.SemiSync{}.SourceOn()}
}

func fenced() mysql.State {
	s := writable()
	s.ReadOnly = true
	return s
}

func replicating(from string) *mysql.Replication {
	source, err := convert.Source(api.Datasource{Address: from})
	if err != nil {
		panic(err)
	}
	return &mysql.Replication{SourceHost: source.Host, SourcePort: source.Port, IORunning: "Yes", SQLRunning: "Yes", UsingGTID: "Slave_Pos"}
}

func stamp(generation uint64, step uint8) api.Stamp {
	return api.Stamp{Generation: generation, Step: step}
}

func me() api.Datasource { return api.Datasource{Address: own, ServerID: "7"} }

// grant names a primary.
func grant(s api.Stamp, committed uint64, address string, open bool) api.Grant {
	return api.Grant{HostGroup: "orders", Stamp: s, Committed: committed, Primary: api.Datasource{Address: address}, Open: open, Acknowledge: true}
}
