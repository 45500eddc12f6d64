package monitor

import (
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/monitor/exchange"
)

// Link is the exchange's access to the state.
func (f *Feature) Link() exchange.Cluster { return f.link }

// Feeder returns a function that runs one round of the feed.
func (f *Feature) Feeder() func(context.Context) error { return (&feeder{Feature: f}).feed }
