package lostproxies

import (
	"net/netip"
	"time"

	"github.com/zerokeeper/zero/transport/tcpalive"
)

const (
	// recent is how long a connection counts as alive after a segment.
	recent = 2 * tcpalive.Every
	// lostAfter is the silence after which a session is ended if it blocks a live client.
	lostAfter = 3 * tcpalive.Every
	// abandonedAfter adds a margin to the proxy's limit, which begins anew with a statement that is sent during a gap.
	abandonedAfter = tcpalive.GiveUp + 10*time.Second
	// longestStep is the most that the time between two looks counts, because a paused host receives nothing.
	longestStep = time.Second
	// fullWindow is how many unread bytes may close the TCP window. The peer then probes at growing intervals of up to two minutes.
	fullWindow, slowestProbe = 16 << 10, 2 * time.Minute
	// delayedAck is how long after data its acknowledgement may come. A later segment without data is a probe.
	delayedAck = 300 * time.Millisecond
)

// Verdict is what is known of a connection's client.
type Verdict uint8

const (
	Live      Verdict = iota // nothing speaks against it
	Doubtful                 // its session is neither ended nor a reason to end another
	Lost                     // its session is ended if it blocks a live client
	Abandoned                // its proxy has given it up, if it still runs
)

// Link is a judged connection.
type Link struct {
	tcpalive.Socket
	Verdict Verdict
	Silent  time.Duration

	opened, heard time.Duration // on the Watch's clock
	probed        bool          // a keepalive probe has arrived
}

// Watch follows a server's connections. The zero value is ready for one goroutine.
type Watch struct {
	links   map[uint64]*Link
	looked  time.Time
	clock   time.Duration
	network time.Duration // when another host was last heard
	healed  time.Duration // when a lost connection last came back
}

// Look takes the current sockets, and returns those that are not Live, by peer.
func (w *Watch) Look(now time.Time, sockets []tcpalive.Socket) map[netip.AddrPort]Link {
	w.count(now, sockets)
	oldestLive, probed := map[netip.Addr]time.Duration{}, map[netip.Addr]bool{}
	var silenceBegan time.Duration
	for _, l := range w.links {
		host := l.Peer.Addr()
		oldest, known := oldestLive[host]
		switch {
		case !l.Marked:
			continue
		case l.Silent >= lostAfter:
			silenceBegan = max(silenceBegan, l.heard)
		case l.Silent < recent && (!known || l.opened < oldest):
			oldestLive[host] = l.opened
		}
		probed[host] = probed[host] || l.probed
	}
	cutOff := silenceBegan > 0 && w.network < silenceBegan+recent
	healing := w.clock-w.healed < recent // the other proxies' next probes are due

	judged := map[netip.AddrPort]Link{}
	for _, l := range w.links {
		// A live connection that is older than the silence shows that the host has not rebooted.
		oldest, answers := oldestLive[l.Peer.Addr()]
		hostRuns := answers && oldest <= l.heard
		switch {
		case l.Marked && l.Silent < recent, !l.Marked && !cutOff:
			continue
		case !l.Marked, l.Unread >= fullWindow && l.Silent < slowestProbe+abandonedAfter:
			l.Verdict = Doubtful
		case l.Silent >= abandonedAfter && (!hostRuns || probed[l.Peer.Addr()]): // otherwise the network may drop the probes
			l.Verdict = Abandoned
		case l.Silent >= lostAfter && !hostRuns && !healing:
			l.Verdict = Lost
		default:
			l.Verdict = Doubtful
		}
		judged[l.Peer] = *l
	}
	return judged
}

// count notes which connections from other hosts have received a segment since the last look.
func (w *Watch) count(now time.Time, sockets []tcpalive.Socket) {
	step := now.Sub(w.looked)
	w.looked = now
	w.clock += min(step, longestStep)
	links := make(map[uint64]*Link, len(w.links))
	for _, s := range sockets {
		l := w.links[s.ID]
		switch {
		case s.Local:
			continue
		case l == nil:
			l = &Link{opened: w.clock, heard: w.clock}
		case l.Received != s.Received:
			if l.Verdict >= Lost {
				w.healed = w.clock
			}
			l.probed = l.probed || s.Idle > step+delayedAck
			l.heard, l.Verdict = w.clock, Live
		}
		l.Socket, l.Silent = s, w.clock-l.heard
		w.network = max(w.network, l.heard)
		links[s.ID] = l
	}
	w.links = links
}
