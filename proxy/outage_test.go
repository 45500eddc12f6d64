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
			if g.noteProbe(addrA, err); (g.outage.Load() != nil) != outage {
				t.Errorf("%v: an outage: %v", err, !outage)
			}
		}
	})
}
