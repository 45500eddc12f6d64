package exchange

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/zabbix"
)

const (
	kindAddress = "address" // a caller that gave no name

	maxStrangers = 64 // of each kind, so that a port scan displaces no proxy; all contacts must fit one frame
	strangerAge  = 24 * time.Hour
	maxError     = 256
	maxVersion   = 32
	logInterval  = 5 * time.Minute // between two lines about one caller
)

type contact struct {
	api.MonitorContact
	missing bool // the last error was that nothing has this name
	logged  time.Time
}

// contacts remembers the callers for the operator, and logs their errors sparingly.
type contacts struct {
	state func() *fsm.State
	log   hclog.Logger
	lines pacer

	mu        sync.Mutex
	proxies   map[string]*contact
	strangers map[string]map[string]*contact // by kind and name
}

func newContacts(state func() *fsm.State, log hclog.Logger) *contacts {
	return &contacts{
		state: state, log: log, proxies: make(map[string]*contact),
		strangers: map[string]map[string]*contact{api.MonitorKindProxy: {}, api.MonitorKindHost: {}, kindAddress: {}},
	}
}

// served records a successful exchange with a proxy. m is the proxy's message.
func (c *contacts) served(proxy, peer, request string, m *zabbix.Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.proxy(proxy)
	e.Peer, e.Version, e.Seen = peer, printable(m.Version, maxVersion), time.Now()
	e.Requests++
	switch request {
	case zabbix.ProxyConfig:
		e.Config = e.Seen
	case zabbix.ProxyData:
		e.BacklogS = m.ProxyDelay
	}
}

// trouble records an error under a proxy's name, whether or not that proxy exists.
func (c *contacts) trouble(proxy string, from caller, err error) {
	if c.state().MonitorProxy(proxy) == nil {
		c.stranger(api.MonitorKindProxy, proxy, from, err)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fail(c.proxy(proxy), from, err)
}

// stranger records an error of a caller that is not a configured proxy.
func (c *contacts) stranger(kind, name string, from caller, err error) {
	name = printable(name, maxName)
	c.mu.Lock()
	defer c.mu.Unlock()
	all := c.strangers[kind]
	e := all[name]
	if e == nil {
		if len(all) >= maxStrangers {
			oldest := slices.MinFunc(slices.Collect(maps.Values(all)), func(a, b *contact) int { return a.Seen.Compare(b.Seen) })
			delete(all, oldest.Name)
		}
		e = &contact{MonitorContact: api.MonitorContact{Kind: kind, Name: name}}
		all[name] = e
	}
	r, ok := errors.AsType[*refusal](err)
	e.Peer, e.Seen, e.missing = from.String(), time.Now(), ok && r.missing
	e.Requests++
	c.fail(e, from, err)
}

// calledFrom returns the active proxies that were last served at the caller's address.
func (c *contacts) calledFrom(from caller) (names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, e := range c.proxies {
		if e.Peer == from.String() {
			names = append(names, name)
		}
	}
	return names
}

func (c *contacts) proxy(name string) *contact {
	if c.proxies[name] == nil {
		c.prune()
		c.proxies[name] = &contact{MonitorContact: api.MonitorContact{Kind: api.MonitorKindProxy, Name: name}}
	}
	return c.proxies[name]
}

func (c *contacts) fail(e *contact, from caller, err error) {
	e.Error, e.ErrorAt = printable(err.Error(), maxError), time.Now()
	if time.Since(e.logged) > logInterval && c.lines.allow() {
		e.logged = e.ErrorAt
		pairs := []any{e.Kind, e.Name, "error", e.Error}
		if from.address.IsValid() {
			pairs = append(pairs, "peer", from.String())
		}
		c.log.Warn("a Zabbix exchange had an error", pairs...)
	}
}

// prune forgets removed proxies, old strangers, and strangers that the operator has added.
func (c *contacts) prune() {
	state := c.state()
	maps.DeleteFunc(c.proxies, func(name string, _ *contact) bool { return state.MonitorProxy(name) == nil })
	for kind, all := range c.strangers {
		maps.DeleteFunc(all, func(name string, e *contact) bool {
			addedProxy := kind == api.MonitorKindProxy && state.MonitorProxy(name) != nil
			addedHost := kind == api.MonitorKindHost && e.missing && state.MonitorHost(name) != nil
			return time.Since(e.Seen) > strangerAge || addedProxy || addedHost
		})
	}
}

func (c *contacts) list() (known, unknown []api.MonitorContact) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.prune()
	for _, e := range c.proxies {
		known = append(known, e.MonitorContact)
	}
	for _, all := range c.strangers {
		for _, e := range all {
			unknown = append(unknown, e.MonitorContact)
		}
	}
	byName := func(a, b api.MonitorContact) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
	}
	slices.SortFunc(known, byName)
	slices.SortFunc(unknown, byName)
	return known, unknown
}

// printable returns a printable copy of at most n bytes of a caller's text.
func printable(text string, n int) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) || r == unicode.ReplacementChar {
			return '?'
		}
		return r
	}, strings.Clone(clip.Head(text, n)))
}
