package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/zerokeeper/zero/jepsen/check"
	"github.com/zerokeeper/zero/jepsen/fault/netns"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

func init() {
	register(&Scenario{
		Name: "G6", Title: "watches under kills, pauses and a partition", Invariants: "I11 I2 I3 I12 I14",
		Nodes: 3, AlsoNodes: []int{5}, Fabric: bridged, Args: smallLogs,
		Play: func(ctx context.Context, r *Run) error {
			return r.playWatches(ctx, []nemesis{
				killed("leader killed", theLeader), killed("follower killed", aFollower), paused("follower paused", aFollower), handedOver(),
				aboutLeader("leader isolated", func(leader, nodes int) rules { return netns.Isolate(nodes, leader, netns.NodesOnly) }),
			}, pace{on: 1500 * time.Millisecond, off: 700 * time.Millisecond})
		},
		Judge: judgeWatches,
	})
}

const (
	roaming   = 3                     // watchers that know all keepers; each keeper also has a fixed watcher
	slowWatch = 30 * time.Millisecond // the last watcher's delay for each line, while writes run
)

// playWatches disturbs a quorum whose clients add elements, while watchers follow.
func (r *Run) playWatches(ctx context.Context, all []nemesis, p pace) error {
	watching, stop := context.WithCancel(ctx)
	writing, hurry := context.WithCancel(watching)
	defer hurry()
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	for _, n := range r.Quorum.members() {
		r.watches = append(r.watches, &watcher{run: r, name: "at " + n.Name(), endpoints: []string{n.Addr()}})
	}
	for i := range roaming {
		w := &watcher{run: r, name: fmt.Sprintf("roaming %d", i+1), endpoints: r.Quorum.addrs()[:r.Quorum.expect]}
		if i == roaming-1 {
			w.name, w.slow = "slow", writing
		}
		r.watches = append(r.watches, w)
	}
	for _, w := range r.watches {
		wg.Go(func() { w.live(watching) })
	}
	w, err := r.startWorkload(ctx, setClients, setPause, new(additions).step)
	if err != nil {
		return err
	}
	defer w.stop()
	if err := r.disturb(ctx, all, p); err != nil {
		return err
	}
	if err := r.healAndCheck(ctx, w); err != nil {
		return err
	}
	hurry()
	settling, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	last, err := r.stateIndex(settling)
	if err != nil {
		r.Violation("I12: no linearizable read after the end of all faults: %v", err)
		return nil
	}
	for _, w := range r.watches {
		if err := testkit.Poll(settling, 10*time.Millisecond, func(context.Context) error { return w.behind(last) }); err != nil {
			r.Violation("I11: %v, %v after the end of all faults", err, settleTime)
		}
	}
	return nil
}

// stateIndex returns the index of a linearizable read. A watcher resumes there after a gap.
func (r *Run) stateIndex(ctx context.Context) (uint64, error) {
	resp, err := r.Quorum.peers.Query(ctx, api.AgentList, nil, []byte("{}"))
	if err != nil {
		return 0, err
	}
	return strconv.ParseUint(resp.Meta.Get(api.MetaIndex), 10, 64)
}

// watcher follows the elements of the set.
type watcher struct {
	run       *Run
	name      string
	endpoints []string
	slow      context.Context // while it lasts each line takes slowWatch; nil: never

	mu   sync.Mutex
	rows []check.Watched // a new row after each reported gap
	at   uint64
}

func (w *watcher) behind(last uint64) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.at < last {
		return fmt.Errorf("watcher %s is at index %d, not yet at %d", w.name, w.at, last)
	}
	return nil
}

// live watches until ctx ends.
func (w *watcher) live(ctx context.Context) {
	cfg := transport.ClientConfig{
		Endpoints: w.endpoints, Hello: api.HelloRequest{Role: api.RoleClient, ID: "watcher"}, DialTimeout: opTimeout / 2, BackoffMax: 100 * time.Millisecond,
	}
	if w.slow != nil {
		cfg.Invoker = wire.Config{MaxUnread: 2000}
	}
	c, err := w.run.Quorum.fleet.NewClient(cfg)
	if err != nil {
		w.run.worse(Failed, "%v", err)
		return
	}
	defer c.Close()
	for begin := uint64(0); ctx.Err() == nil; {
		fresh := true
		err := c.Watch(ctx, api.WatchRequest{After: begin, Prefix: []byte(setID)}, func(line api.WatchLine) error {
			if w.slow != nil {
				wait(w.slow, slowWatch)
			}
			w.take(line, fresh)
			fresh = false
			return nil
		})
		switch {
		case errors.Is(err, api.ErrCompacted):
			index, err := w.run.stateIndex(ctx)
			if err == nil {
				w.run.Timeline.Note("watcher %s was told that something is missing; it goes on from %d", w.name, index)
				begin = index
			}
		case ctx.Err() == nil:
			w.run.Violation("I11: the watch of %s ended: %v", w.name, err)
			return
		}
	}
}

// take notes a line; fresh is the first of a watch.
func (w *watcher) take(line api.WatchLine, fresh bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case fresh:
		w.rows = append(w.rows, check.Watched{Watcher: w.name, After: line.Index})
	case line.Begin != nil && line.Index != w.at:
		w.run.Violation("I11: watcher %s was at index %d and was taken up at %d", w.name, w.at, line.Index)
	case line.Begin == nil:
		seen := check.WatchedIndex{Index: line.Index}
		for _, e := range line.Events {
			seen.Values = append(seen.Values, string(e.Data))
		}
		slices.Sort(seen.Values)
		row := &w.rows[len(w.rows)-1]
		row.Seen = append(row.Seen, seen)
	}
	w.at = line.Index
}

// judgeWatches compares the watched events with the final state, where each element has the index of its only write.
func judgeWatches(_ context.Context, r *Run) {
	if r.final == nil {
		return // already reported
	}
	written := map[uint64][]string{}
	for _, s := range r.final.Sections() {
		if s.ID == setID {
			written[s.Index] = append(written[s.Index], string(s.Data))
		}
	}
	for _, values := range written {
		slices.Sort(values)
	}
	var all []check.Watched
	for _, w := range r.watches {
		w.mu.Lock()
		all = append(all, w.rows...)
		r.Stat("segments of "+w.name, len(w.rows))
		w.mu.Unlock()
	}
	r.take("I11", check.Watch(written, all))
}
