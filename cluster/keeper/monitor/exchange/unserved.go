package exchange

import (
	"maps"
	"sync"
	"time"
)

// unservedAge is how long a proxy's version is remembered. A running proxy shows its version each second.
const unservedAge = 30 * time.Second

// unserved remembers the proxies that the keepers cannot configure. Only a configured proxy gets an entry.
type unserved struct {
	mu    sync.Mutex
	heard map[string]heardVersion
}

type heardVersion struct {
	version version
	at      time.Time
}

func (u *unserved) note(proxy string, v version) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if v.configurable() {
		delete(u.heard, proxy)
		return
	}
	if u.heard == nil {
		u.heard = map[string]heardVersion{}
	}
	u.expire()
	u.heard[proxy] = heardVersion{v, time.Now()}
}

func (u *unserved) expire() {
	maps.DeleteFunc(u.heard, func(_ string, h heardVersion) bool { return time.Since(h.at) > unservedAge })
}

// Unserved returns the versions, by name, of the proxies that this keeper has lately heard and cannot configure.
// A version has the form 6.4, and is 0.0 if the proxy gave none.
func (s *Server) Unserved() map[string]string {
	u := &s.unserved
	u.mu.Lock()
	defer u.mu.Unlock()
	u.expire()
	versions := map[string]string{}
	for proxy, h := range u.heard {
		versions[proxy] = h.version.String()
	}
	return versions
}
