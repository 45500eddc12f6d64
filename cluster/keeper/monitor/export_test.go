package monitor

import "github.com/zerokeeper/zero/cluster/keeper/monitor/exchange"

// Link is the exchange's access to the state.
func (f *Feature) Link() exchange.Cluster { return f.link }
