package monitor

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/monitor/exchange"
)

// Link is the exchange's access to the state.
func (f *Feature) Link() exchange.Cluster { return f.link }

// Feeder returns a function that runs one round of the feed.
func (f *Feature) Feeder() func(context.Context) error { return (&feeder{Feature: f}).feed }

// AgeContacts makes the proxies' last contacts as old as the limit of silence.
func (f *Feature) AgeContacts() {
	f.silence.mu.Lock()
	defer f.silence.mu.Unlock()
	for _, h := range f.silence.proxies {
		h.changed = time.Now().Add(-silentAfter)
	}
}
