package roster

import (
	"cmp"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/wire"
)

// Bounds of the memory of plain callers. They keep a keeper's report within one answer.
const (
	callerMemory = 24 * time.Hour
	defaultQuiet = 10 * time.Minute // how long a caller must be gone before the fleet closes
	maxCallers   = 1024
	maxIDs       = 8  // of one op-0 caller
	maxIDLength  = 64 // bytes; a longer id counts by its beginning
)

// Callers remembers whom this keeper has served without a certificate. The zero value is ready.
type Callers struct {
	mu      sync.RWMutex
	known   map[source]*caller
	dropped time.Time // the last call of a caller for which there was no room
}

type source struct {
	protocol, role, name string
	from                 netip.Addr
}

type caller struct {
	last atomic.Int64 // on the clock of uptime
	ids  atomic.Pointer[idSet]

	links, commands int // open connections, and those of them that carry orders; Callers.mu guards both
}

var started = time.Now()

// uptime is monotonic, so that setting the system's clock cannot make a recent caller look old.
func uptime() int64 { return int64(time.Since(started)) }

func addrOf(remote net.Addr) netip.Addr {
	if tcp, ok := remote.(*net.TCPAddr); ok {
		return tcp.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}

// Note records a frame of op 0 or of Zabbix. It runs for each frame, and allocates only for a new source or id.
func (c *Callers) Note(protocol string, remote net.Addr, id string) {
	key := source{protocol: protocol, from: addrOf(remote)}
	c.mu.RLock()
	known := c.known[key]
	c.mu.RUnlock()
	if known == nil {
		c.mu.Lock()
		known = c.enter(key)
		c.mu.Unlock()
	}
	known.last.Store(uptime())
	for protocol == api.PlainOp0 {
		ids := known.ids.Load()
		if ids.has(id) || known.ids.CompareAndSwap(ids, ids.with(id)) {
			return
		}
	}
}

// Connected records a connection that said Hello. The caller counts as present until Closed.
func (c *Callers) Connected(who wire.Principal) { c.count(who, 1) }

// Closed ends what Connected began.
func (c *Callers) Closed(who wire.Principal) { c.count(who, -1) }

func (c *Callers) count(who wire.Principal, change int) {
	if who.TLS != nil { // it has a certificate, or asks for one
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.enter(source{protocol: api.PlainFrames, role: who.Role, name: who.ID, from: addrOf(who.Remote)})
	known.last.Store(uptime())
	known.links = max(0, known.links+change)
	if who.ConnectionType == wire.ConnectionCommand {
		known.commands = max(0, known.commands+change)
	}
}

// enter returns a source's record. A full memory forgets the caller that has been gone longest. The caller holds the lock.
func (c *Callers) enter(key source) *caller {
	if known := c.known[key]; known != nil {
		return known
	}
	if c.known == nil {
		c.known = map[source]*caller{}
	}
	if len(c.known) >= maxCallers {
		var oldest source
		age := time.Duration(-1)
		for other, known := range c.known {
			if a := known.age(); a > age {
				oldest, age = other, a
			}
		}
		delete(c.known, oldest)
		if last := time.Now().Add(-age); last.After(c.dropped) {
			c.dropped = last
		}
	}
	c.known[key] = new(caller)
	c.known[key].last.Store(uptime())
	return c.known[key]
}

func (k *caller) age() time.Duration {
	if k.links > 0 {
		return 0
	}
	return time.Duration(uptime() - k.last.Load())
}

// list returns the callers of the last day, and whether one of the last defaultQuiet is missing.
func (c *Callers) list() (list []api.PlainCaller, incomplete bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.known, func(_ source, k *caller) bool { return k.age() > callerMemory })
	for key, k := range c.known {
		age := k.age()
		entry := api.PlainCaller{
			Protocol: key.protocol, From: key.from.String(), Role: key.role, Name: key.name, Command: k.commands > 0,
			Last: time.Now().Add(-age).UTC().Truncate(time.Second), AgeMs: age.Milliseconds(),
		}
		if ids := k.ids.Load(); ids != nil {
			entry.IDs, entry.More = ids.prefixes, ids.shortened
		}
		list = append(list, entry)
	}
	slices.SortFunc(list, func(a, b api.PlainCaller) int {
		return cmp.Or(cmp.Compare(a.Protocol, b.Protocol), cmp.Compare(a.From, b.From), cmp.Compare(a.Role, b.Role), cmp.Compare(a.Name, b.Name))
	})
	return list, time.Since(c.dropped) < defaultQuiet
}

// idSet is a few sorted prefixes that cover all ids of one caller. It never changes. nil is empty.
type idSet struct {
	prefixes  []string
	shortened bool // some prefixes are shorter than the ids that they cover
}

func (s *idSet) has(id string) bool {
	return s != nil && slices.ContainsFunc(s.prefixes, func(p string) bool { return strings.HasPrefix(id, p) })
}

// with returns a set that also covers id. A full set joins the two neighbours that share the longest prefix.
func (s *idSet) with(id string) *idSet {
	out := *cmp.Or(s, &idSet{})
	prefix := strings.Clone(text(clip.Head(id, maxIDLength)))
	out.shortened = out.shortened || prefix != id
	out.add(prefix)
	if len(out.prefixes) > maxIDs {
		longest := ""
		for i, p := range out.prefixes[1:] {
			if shared := commonPrefix(out.prefixes[i], p); len(shared) > len(longest) {
				longest = shared
			}
		}
		out.add(longest)
		out.shortened = true
	}
	return &out
}

func (s *idSet) add(prefix string) {
	s.prefixes = append(slices.DeleteFunc(slices.Clone(s.prefixes), func(p string) bool { return strings.HasPrefix(p, prefix) }), prefix)
	slices.Sort(s.prefixes)
}

func commonPrefix(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return text(a[:n])
}

// text returns the beginning of s that is printable UTF-8, which JSON and a command line carry unchanged.
func text(s string) string {
	if i := strings.IndexFunc(s, func(r rune) bool { return !unicode.IsPrint(r) || r == utf8.RuneError }); i >= 0 {
		return s[:i]
	}
	return s
}
