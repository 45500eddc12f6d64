package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestOtherOptionsAreReported(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, mysql.State{})
		s := mysql.State{Replication: &mysql.Replication{OtherOptions: "CONNECT_RETRY"}}
		for i, c := range []struct{ acknowledges, reported bool }{{true, false}, {true, true}, {false, false}, {true, false}} {
			r.follower.ReportOptions(api.Grant{Acknowledge: c.acknowledges}, s)
			if alarm := r.server.Status().Alarm; strings.Contains(alarm, "CONNECT_RETRY") != c.reported {
				t.Errorf("after %d minutes: %q", i, alarm)
			}
			r.later(time.Minute)
		}
	})
}

// TestAdoptedReplicaGetsOptions without a switch, although its replication runs.
func TestAdoptedReplicaGetsOptions(t *testing.T) {
	a, b := pair(t)
	a.exec(t, "SET STATEMENT sql_log_bin=0 FOR GRANT REPLICATION SLAVE ON *.* TO byhand@'127.0.0.1' IDENTIFIED BY 'secret'")
	b.replicate(t, a)
	b.exec(t, "STOP SLAVE; CHANGE MASTER TO MASTER_USER='byhand', MASTER_PASSWORD='secret', MASTER_CONNECT_RETRY=60, MASTER_HEARTBEAT_PERIOD=30; START SLAVE")
	eventually(t, "the replica runs", func() bool {
		s, err := b.server.Probe(t.Context())
		return err == nil && s.Replication.Running() && s.Replication.OtherOptions == "HEARTBEAT_PERIOD, USER, CONNECT_RETRY"
	})
	for _, n := range []*node{a, b} {
		g := grant(stamp(0, api.StepIdle), 0, a.me.Address, true)
		g.Primary = a.me
		n.keeper.grants = []api.Grant{g}
		n.run(n.keeper)
	}
	eventually(t, "the replica runs with zero's options", func() bool {
		r := b.server.State().Replication
		return r != nil && r.Running() && r.SourceUser == "zero_repl" && r.ConnectRetry == 1 && r.OtherOptions == ""
	})
}
