package core

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/lockgraph"
	"github.com/zerokeeper/zero/agent/internal/database/lostproxies"
	"github.com/zerokeeper/zero/transport/tcpalive"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// portKept is how long the server's port is not asked again.
	portKept = time.Minute
	// namesWithin bounds one round's lookups of the host names in the process list.
	namesWithin = 500 * time.Millisecond
	// evidenceKept is how long after a look at the sockets a KILL may be sent.
	evidenceKept = 20 * time.Millisecond
	// After a KILL, a round looks every queueStep for queueMoves whether the next session of the queue has finished its statement.
	queueStep, queueMoves = 2 * time.Millisecond, 200 * time.Millisecond
)

// orphanWatch follows the server's connections.
type orphanWatch struct {
	mu      sync.Mutex
	sockets tcpalive.Lister
	links   lostproxies.Watch
	latest  []tcpalive.Socket
	port    uint16
	asked   time.Time
}

func (w *orphanWatch) knowsPort() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.port != 0 && time.Since(w.asked) < portKept
}

func (w *orphanWatch) setPort(port uint16) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.port, w.asked = port, time.Now()
}

func (w *orphanWatch) look() (map[netip.AddrPort]lostproxies.Link, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	sockets, err := w.sockets.Sockets(w.port)
	if err != nil {
		return nil, err
	}
	w.latest = sockets
	return w.links.Look(time.Now(), sockets), nil
}

// ofProxies returns the proxies' connections to a port without judging them, and peerPorts of all connections.
func (w *orphanWatch) ofProxies(port uint16) (map[netip.AddrPort]lostproxies.Link, map[uint16]int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	sockets, err := w.sockets.Sockets(port)
	links := map[netip.AddrPort]lostproxies.Link{}
	for _, s := range sockets {
		if s.Marked {
			links[s.Peer] = lostproxies.Link{Socket: s}
		}
	}
	return links, countPeerPorts(sockets), err
}

// peerPorts counts the connections of the last look by their peers' ports.
func (w *orphanWatch) peerPorts() map[uint16]int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return countPeerPorts(w.latest)
}

func countPeerPorts(sockets []tcpalive.Socket) map[uint16]int {
	counts := map[uint16]int{}
	for _, s := range sockets {
		counts[s.Peer.Port()]++
	}
	return counts
}

// EndOrphans kills the sessions of lost proxies. It reads no sessions while every proxy is heard.
func (o *Roles) EndOrphans(ctx context.Context) error {
	if !o.orphans.knowsPort() {
		r, err := Ask(ctx, o.s, o.s.Orphans, func(ctx context.Context, c *Session) (Record, error) {
			return c.One(ctx, "ask for the port", "SELECT @@port AS port")
		})
		if err != nil || r.Uint("port") == 0 { // 0: skip_networking
			return err
		}
		o.orphans.setPort(uint16(r.Uint("port")))
	}
	links, err := o.orphans.look()
	anyLost := slices.ContainsFunc(slices.Collect(maps.Values(links)), func(l lostproxies.Link) bool { return l.Verdict >= lostproxies.Lost })
	if err != nil || !anyLost {
		return err
	}
	_, err = Ask(ctx, o.s, o.s.Orphans, func(ctx context.Context, c *Session) (struct{}, error) {
		return struct{}{}, o.endOrphans(ctx, c, links)
	})
	return err
}

func (o *Roles) endOrphans(ctx context.Context, c *Session, links map[netip.AddrPort]lostproxies.Link) error {
	clients, err := c.Clients(ctx, ClientsQuery)
	if err != nil {
		return err
	}
	orphans := linksOf(ctx, clients, links, o.orphans.peerPorts())
	blockers, err := o.lostBlockers(ctx, c, clients, orphans)
	maps.DeleteFunc(orphans, func(id uint64, l lostproxies.Link) bool {
		return l.Verdict != lostproxies.Abandoned && !slices.Contains(blockers, id)
	})
	return errors.Join(err, o.killOrphans(ctx, c, orphans))
}

// linksOf returns the links by session. It leaves out two sessions that show the same peer, as a PROXY header can cause.
//
// With such a header a session shows the client's address, but the port of the proxy's connection. That port names the link if
// no other connection has it. peerPorts counts all connections by it.
func linksOf(ctx context.Context, clients []Client, links map[netip.AddrPort]lostproxies.Link, peerPorts map[uint16]int) map[uint64]lostproxies.Link {
	ctx, cancel := context.WithTimeout(ctx, namesWithin)
	defer cancel()
	ports := map[string]uint16{}
	for peer := range links {
		ports[strconv.Itoa(int(peer.Port()))] = peer.Port()
	}
	addresses, sessions, byPort := map[string][]netip.Addr{}, map[netip.AddrPort][]uint64{}, map[uint16][]uint64{}
	for _, p := range clients {
		colon := strings.LastIndexByte(p.Host, ':')
		port, listed := ports[p.Host[colon+1:]]
		if colon < 0 || !listed || p.Internal() {
			continue
		}
		byPort[port] = append(byPort[port], p.ID)
		host := p.Host[:colon] // a name, unless the server has skip_name_resolve
		if _, asked := addresses[host]; !asked {
			addresses[host], _ = net.DefaultResolver.LookupNetIP(ctx, "ip", host) // the sessions of an unknown host stay
		}
		for _, address := range addresses[host] {
			peer := netip.AddrPortFrom(address.Unmap(), port)
			sessions[peer] = slices.Compact(append(sessions[peer], p.ID))
		}
	}
	found := map[uint64]lostproxies.Link{}
	for peer, l := range links {
		ids := sessions[peer]
		if len(ids) == 0 && l.Marked && peerPorts[peer.Port()] == 1 {
			ids = byPort[peer.Port()]
		}
		if len(ids) == 1 {
			found[ids[0]] = l
		}
	}
	return found
}

// lostBlockers returns the lost sessions that a live client or the applier waits for. A wait in GET_LOCK does not count, because
// that lock guards work which no rollback undoes, and the holder's client goes on with it during a network gap.
func (o *Roles) lostBlockers(ctx context.Context, c *Session, clients []Client, links map[uint64]lostproxies.Link) ([]uint64, error) {
	live := func(id uint64) bool { return links[id].Verdict == lostproxies.Live }
	lost := func(id uint64) bool { return links[id].Verdict >= lostproxies.Lost }
	changing := len(o.s.changing) > 0 // a fence needs a fresh INNODB_TRX, which each reading postpones
	if changing || !slices.ContainsFunc(clients, func(p Client) bool { return lost(p.ID) }) {
		return nil, nil
	}
	if !slices.ContainsFunc(clients, func(p Client) bool { return Locker{Client: p}.lockKind() != "" }) {
		if waits, err := anyRowWait(ctx, c); err != nil || !waits {
			return nil, err
		}
	}
	seen, err := o.readLocks(ctx, c)
	if err != nil {
		return nil, err
	}
	return lockgraph.Blockers(seen.Snapshot, live, lost), nil
}

// killOrphans kills each session as soon as it cannot commit. A queue for a row so ends from its head.
func (o *Roles) killOrphans(ctx context.Context, c *Session, orphans map[uint64]lostproxies.Link) (failed error) {
	for moved := (time.Time{}); len(orphans) > 0; {
		sessions, err := c.Query(ctx, "list sessions", "SELECT ID, USER, HOST, COMMAND, STATE, TIME, LEFT(INFO, 2000) AS INFO FROM information_schema.PROCESSLIST")
		if err != nil {
			return err
		}
		links, err := o.orphans.look() // after the list, so that no COMMIT has arrived since
		if err != nil {
			return err
		}
		looked := time.Now()
		for _, r := range sessions {
			id := r.Uint("ID")
			was, orphan := orphans[id]
			l := links[was.Peer]
			if !orphan || l.ID != was.ID || l.Verdict < was.Verdict {
				continue
			}
			condition := cannotCommit(r, l)
			if condition == "" || time.Since(looked) > evidenceKept {
				continue
			}
			if err := o.killOrphan(ctx, c, r, l, condition); err != nil && ErrNumber(err) != NumUnknownThread {
				failed = err
			}
			delete(orphans, id)
			moved = time.Now()
		}
		if time.Since(moved) > queueMoves || !wait.Sleep(ctx, queueStep) {
			break
		}
	}
	return failed
}

var (
	selects = regexp.MustCompile(`(?i)^(\s|\(|/\*[^!*]*\*/)*SELECT\b`)
	// readStates are where a SELECT spends its time. The commit of a stored function's writes has other states.
	readStates = []string{
		"Sending data", "executing", "Creating sort index", "Copying to tmp table", "User sleep", "User lock", "Waiting for table metadata lock",
	}
	// networkStates are those of a statement that cannot go on without its client.
	networkStates = []string{"Writing to net", "Reading from net", "Sending to client", "Receiving from client"}
)

// cannotCommit returns a condition for the process list under which the session may be killed, or "". A write runs to its
// end, because it may begin to commit at any moment, and a KILL would confirm that without an acknowledgement (R22).
func cannotCommit(r Record, l lostproxies.Link) string {
	state := r["STATE"]
	reads := selects.MatchString(r["INFO"]) && slices.Contains(readStates, state)
	switch {
	case r["COMMAND"] == "Sleep" && l.Unread == 0:
		return "COMMAND = 'Sleep'"
	case r["COMMAND"] != "Killed" && r.Uint("TIME") > 1 && (reads || slices.Contains(networkStates, state)):
		return "TIME > 1 AND STATE = '" + state + "'"
	}
	return ""
}

func (o *Roles) killOrphan(ctx context.Context, c *Session, r Record, l lostproxies.Link, condition string) error {
	id := r.Uint("ID")
	statement := fmt.Sprint("KILL CONNECTION ", id)
	if o.sql.Locks.KillIf != "" {
		statement = fmt.Sprintf(o.sql.Locks.KillIf, id, condition)
	}
	if err := c.Exec(ctx, fmt.Sprintf("kill session %d of %s", id, r["USER"]), statement); err != nil {
		return err
	}
	why := "a live session waits for it"
	if l.Verdict == lostproxies.Abandoned {
		why = "the proxy has given it up"
	}
	o.s.Log.Info("ended a session of a lost proxy", "session", id, "user", r["USER"], "host", r["HOST"], "silent", l.Silent.Round(100*time.Millisecond), "why", why)
	return nil
}
