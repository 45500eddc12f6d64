package remotewrite

import (
	"context"
	"maps"
	"math"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/monitor/history"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/wait"
)

// staleNaN is the value that ends a series in Prometheus.
const staleNaN = 0x7ff0000000000002

// configLook is how often a sender that waits for values looks for a changed configuration.
const configLook = time.Second

func numeric(item *fsm.MonitorItem) bool {
	return item.ValueType == fsm.ValueFloat || item.ValueType == fsm.ValueUnsigned
}

// collected reports whether the item's series can get further numbers.
func collected(state *fsm.State, series *fsm.MonitorItem) bool {
	item, host := state.MonitorItem(series.ID), state.MonitorHost(series.Host)
	if item == nil || host == nil {
		return false
	}
	sameSeries := item.Host == series.Host && item.Key == series.Key
	enabled := !item.Disabled && !host.Disabled
	return sameSeries && enabled && numeric(item)
}

// newOrder takes every collected series for open, because an earlier leader may have sent its values.
func newOrder(state *fsm.State) order {
	o := order{newest: map[uint64]int64{}, open: map[uint64]*fsm.MonitorItem{}, revision: state.MonitorRevision()}
	for _, h := range state.MonitorHosts() {
		for _, item := range state.MonitorItems(h.Name) {
			if collected(state, item) {
				o.open[item.ID] = item
			}
		}
	}
	return o
}

// end returns the stale marker of a series.
func (o *order) end(item *fsm.MonitorItem, ms int64, after history.Cursor) sample {
	delete(o.open, item.ID)
	o.newest[item.ID] = ms
	return sample{item, ms, math.Float64frombits(staleNaN), after}
}

// ended returns the markers of the series that the configuration has ended. They carry the cursor's time,
// because a sample of the present can make Prometheus refuse the rest of a backlog.
func (o *order) ended(state *fsm.State, at history.Cursor) (markers []sample) {
	if state.MonitorRevision() == o.revision {
		return nil
	}
	o.revision = state.MonitorRevision()
	for id, item := range o.open {
		switch {
		case collected(state, item):
		case at == 0 && o.newest[id] == 0: // no leader has finished a batch
			delete(o.open, id)
		default:
			markers = append(markers, o.end(item, max(at.Time().UnixMilli(), o.newest[id]+1), at))
		}
	}
	maps.DeleteFunc(o.newest, func(id uint64, _ int64) bool { return state.MonitorItem(id) == nil })
	return markers
}

// next waits for the next batch. It returns false if reading ends, or if the configuration changes first.
func (s *Sender) next(reading context.Context) (batch history.Batch, ok bool) {
	reading, stop := context.WithCancel(reading)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer stop()
	watcher.Go(func() {
		defer stop()
		for wait.Sleep(reading, configLook) && s.state().MonitorRevision() == s.order.revision {
		}
	})
	ok = s.retry(reading, "remote write cannot read the history", func() (err error) {
		batch, err = s.queue.Next(reading, s.read)
		return err
	})
	return batch, ok
}
