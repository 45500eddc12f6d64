package keeper

import (
	"errors"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

var errSeen = errors.New("seen")

// TestWatchKinds: a switch from end to end, as an operator sees it; and how far an
// idle watch is.
func TestWatchKinds(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		start := f.state().Index()
		id := f.startSwitch(1)
		f.ended(id)
		var states []string
		c := f.op
		err := c.Watch(within(t), api.WatchRequest{After: start, Kinds: []string{api.WatchSwitch, api.WatchGroup}}, func(line api.WatchLine) error {
			for _, e := range line.Events {
				switch {
				case e.Kind == api.WatchSwitch && e.Key == id && (len(states) == 0 || states[len(states)-1] != e.Status):
					states = append(states, e.Status)
				case e.Kind == api.WatchGroup && e.Key != "orders", e.Kind == api.WatchSection:
					t.Errorf("came %+v", e)
				}
			}
			if len(states) > 0 && states[len(states)-1] == fsm.StateDone {
				return errSeen
			}
			return nil
		})
		if !errors.Is(err, errSeen) || !slices.Equal(states, wayDone) {
			t.Errorf("saw %v, want %v: %v", states, wayDone, err)
		}
		var stored api.SectionPutAnswer
		err = c.Watch(within(t), api.WatchRequest{Kinds: []string{api.WatchConfig}}, func(line api.WatchLine) error {
			switch {
			case line.Begin != nil:
				if line.Begin.ServedBy != "k1" || line.Begin.Term == 0 {
					t.Errorf("begins with %+v", line.Begin)
				}
				f.must(api.SectionPut, api.SectionRequest{ID: []byte("x"), Section: []byte("x")}, &stored)
			case len(line.Events) > 0:
				t.Errorf("nothing was published, but %+v", line)
			case line.Index >= stored.Index:
				return errSeen
			}
			return nil
		})
		if !errors.Is(err, errSeen) {
			t.Errorf("an idle watch does not advance: %v", err)
		}
	})
}
