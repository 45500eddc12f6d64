package lostproxies

import (
	"net/netip"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/tcpalive"
)

func TestVerdicts(t *testing.T) {
	// A connection has one character for each second: p for a probe, d for data, a dot for silence, and a space before it exists.
	// The last one repeats.
	type connection struct {
		host   byte
		socket tcpalive.Socket
		heard  string
		want   Verdict
	}
	proxy, direct := tcpalive.Socket{Marked: true}, tcpalive.Socket{}
	for name, c := range map[string]struct {
		seconds     int
		step        time.Duration
		connections []connection
	}{
		"a short gap":            {2, 0, []connection{{1, proxy, "p.", Doubtful}, {2, proxy, "p", Live}}},
		"a power cut":            {3, 0, []connection{{1, proxy, "p.", Lost}, {2, proxy, "p", Live}, {1, direct, "d.", Live}}},
		"a long gap":             {39, 0, []connection{{1, proxy, "p.", Lost}}},
		"given up":               {40, 0, []connection{{1, proxy, "p.", Abandoned}, {1, direct, "d.", Doubtful}}},
		"a reboot":               {3, 0, []connection{{1, proxy, "p.", Lost}, {1, proxy, " p", Live}}},
		"a live client in a NAT": {3, 0, []connection{{1, proxy, "p.", Lost}, {1, direct, "d", Live}}},
		"a late retransmission":  {20, 0, []connection{{1, proxy, "p.", Doubtful}, {1, proxy, "p.......p", Live}}},
		"two proxies in a NAT":   {40, 0, []connection{{1, proxy, "p.", Abandoned}, {1, proxy, "p", Live}}},
		"probes never pass":      {99, 0, []connection{{1, proxy, "d.", Doubtful}, {1, proxy, "d", Live}}},
		"this host is cut off":   {9, 0, []connection{{1, proxy, "p.", Lost}, {2, direct, "dd.", Doubtful}, {3, tcpalive.Socket{Local: true}, "d", Live}}},
		"the gap ends":           {6, 0, []connection{{1, proxy, "p.", Doubtful}, {2, proxy, "p....p", Live}}},
		"one host stays away":    {7, 0, []connection{{1, proxy, "p.", Lost}, {2, proxy, "p....p", Live}}},
		"this host is paused":    {1, time.Hour, []connection{{1, proxy, "p.", Live}}},
		"a closed window":        {120, 0, []connection{{1, tcpalive.Socket{Marked: true, Unread: 1 << 20}, "d.", Doubtful}}},
	} {
		var w Watch
		var judged map[netip.AddrPort]Link
		now := time.Unix(0, 0)
		for second := range c.seconds + 1 {
			var sockets []tcpalive.Socket
			for i, conn := range c.connections {
				s := &c.connections[i].socket
				s.ID, s.Peer, s.Idle = uint64(i), netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, conn.host}), uint16(i)), s.Idle+time.Second
				switch conn.heard[min(second, len(conn.heard)-1)] {
				case ' ':
					continue
				case 'd':
					s.Received, s.Idle = s.Received+1, 0
				case 'p':
					s.Received++
				}
				sockets = append(sockets, *s)
			}
			now = now.Add(max(c.step, time.Second))
			judged = w.Look(now, sockets)
		}
		for i, conn := range c.connections {
			if got := judged[conn.socket.Peer].Verdict; got != conn.want {
				t.Errorf("%s: connection %d has the verdict %d, want %d", name, i, got, conn.want)
			}
		}
	}
}
