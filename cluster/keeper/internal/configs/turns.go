package configs

import (
	"maps"
	"sync"
	"time"
)

// pushes allows one delivery per proxy at a time, and paces background retries.
type pushes struct {
	mu     sync.Mutex
	busy   map[string]bool
	failed map[string]failedPush
}

// failedPush is the last delivery to a proxy, when it failed.
type failedPush struct {
	at     time.Time
	config string // the refused version; empty when the proxy did not answer
}

func newPushes() *pushes {
	return &pushes{busy: map[string]bool{}, failed: map[string]failedPush{}}
}

// begin claims the proxy. It fails during another delivery. A background claim also fails within pushRetry of a failure.
func (p *pushes) begin(key string, background bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if f, ok := p.failed[key]; p.busy[key] || (background && ok && time.Since(f.at) < pushRetry) {
		return false
	}
	p.busy[key] = true
	return true
}

// end releases the proxy. refused names the refused version, if any.
func (p *pushes) end(key, refused string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.busy, key)
	maps.DeleteFunc(p.failed, func(_ string, f failedPush) bool { return time.Since(f.at) > refusalKept })
	delete(p.failed, key)
	if err != nil {
		p.failed[key] = failedPush{time.Now(), refused}
	}
}

// wasRefused reports whether the proxy refused that configuration last, within refusalKept.
func (p *pushes) wasRefused(key, config string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.failed[key]
	return f.config == config && time.Since(f.at) <= refusalKept
}
