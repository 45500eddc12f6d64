package proxy

import (
	"io"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/proxy/mysql"
)

// TestWhatIsAnOutage: a server that refuses only the probes' account still serves the clients.
func TestWhatIsAnOutage(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := up(t).live.Load().groups["orders"]
		for err, outage := range map[error]bool{
			nil: false, io.EOF: true, &mysql.MySQLError{Code: 1040}: true,
			&mysql.MySQLError{Code: 1045}: false, &mysql.MySQLError{Code: 1203}: false, &mysql.MySQLError{Code: 1226}: false,
		} {
			g.noteProbe(addrA, io.EOF)
			g.noteProbe(addrA, err)
			if (g.outage.Load() != nil) != outage {
				t.Errorf("%v: an outage: %v", err, !outage)
			}
		}
	})
}

// Sessions ask the gate whether a server was silent or stopping when it ended their statement.
func TestGateLearnsOfSilenceAndStops(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := up(t)
		g := r.live.Load().groups["orders"]
		for err, want := range map[error]bool{nil: false, io.EOF: true, &mysql.MySQLError{Code: 1040}: false} {
			g.noteProbe(addrA, err)
			if _, silent := g.gate.Silent(addrA); silent != want {
				t.Errorf("%v: silent: %v", err, silent)
			}
		}
		for _, stopping := range [][]string{{addrB}, nil} {
			next := grant(g.snapshot().Stamp, 0, 0, addrA, true)
			next.Stopping = stopping
			ok(t, r.hear(next))
			if g.gate.StopExpected(addrA) || g.gate.StopExpected(addrB) != (stopping != nil) {
				t.Errorf("the gate does not expect the stops of %v", stopping)
			}
		}
	})
}
