package monitor

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

// silentAfter is how long a Zabbix proxy may go unserved. A running proxy has an exchange every few seconds.
const silentAfter = 2 * time.Minute

// silence is what the leader knows of Zabbix proxies that no keeper serves.
type silence struct {
	mu      sync.Mutex
	proxies map[string]*lastContacts
}

// lastContacts holds the last contacts of one proxy. The keepers' clocks may differ, so only a change of a keeper's time counts.
type lastContacts struct {
	seen    map[string]time.Time // by keeper
	changed time.Time            // on the leader's clock
	silent  bool
}

// observe takes the contacts of the keepers that answered. A proxy's time starts when this leader first looks at it.
func (s *silence) observe(state *fsm.State, answers []contacts, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	proxies := map[string]*lastContacts{}
	for _, p := range state.MonitorProxies() {
		if !slices.ContainsFunc(state.MonitorHostsOf(p.Name), func(h *fsm.MonitorHost) bool { return !h.Disabled }) {
			continue
		}
		if proxies[p.Name] = s.proxies[p.Name]; proxies[p.Name] == nil {
			proxies[p.Name] = &lastContacts{seen: map[string]time.Time{}, changed: now}
		}
	}
	for _, a := range answers {
		for _, c := range a.Known {
			if h := proxies[c.Name]; h != nil && !c.Seen.IsZero() && !c.Seen.Equal(h.seen[a.Keeper]) {
				h.seen[a.Keeper], h.changed = c.Seen, now
			}
		}
	}
	for _, h := range proxies {
		h.silent = now.Sub(h.changed) >= silentAfter
	}
	s.proxies = proxies
}

func (s *silence) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.proxies = nil
}

// names returns the silent proxies in order.
func (s *silence) names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.proxies)), func(name string) bool { return !s.proxies[name].silent })
}

func silenceText(proxy string) string {
	return fmt.Sprintf("no keeper has served Zabbix proxy %s for %.0f minutes", proxy, silentAfter.Minutes())
}
