package watch_test

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper"
	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

var errSeen = errors.New("seen")

// TestWatchFromEveryKeeper: all see the same, in order, whether they began before or
// after it happened.
func TestWatchFromEveryKeeper(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := keepertest.Start(t, 3)
		var first api.SectionPutAnswer
		f.Must(api.SectionPut, api.SectionRequest{ID: []byte("host-1"), Section: []byte("0")}, &first)
		const writes = 15
		seen := make([][]string, 2*len(f.Members))
		var watching sync.WaitGroup
		watch := func(i int) {
			c := f.Members[i%len(f.Members)].Client(t, api.RoleClient)
			watching.Go(func() {
				err := c.Watch(keepertest.Within(t), api.WatchRequest{After: first.Index, Prefix: []byte("host-1")}, func(line api.WatchLine) error {
					for _, e := range line.Events {
						seen[i] = append(seen[i], fmt.Sprintf("%d %s %s=%s v%d", line.Index, e.ID, e.Section, e.Data, e.Version))
					}
					if len(seen[i]) >= writes {
						return errSeen
					}
					return nil
				})
				if !errors.Is(err, errSeen) {
					t.Errorf("watcher %d saw %d: %v", i, len(seen[i]), err)
				}
			})
		}
		for i := range f.Members {
			watch(i)
		}
		var want []string
		for i := range writes {
			var stored api.SectionPutAnswer
			id, section, data := fmt.Sprintf("host-1%d", i%2), fmt.Sprint(i%5), fmt.Sprint(i)
			f.Must(api.SectionPut, api.SectionRequest{ID: []byte(id), Section: []byte(section), Data: []byte(data)}, &stored)
			f.Must(api.SectionPut, api.SectionRequest{ID: []byte("host-2"), Section: []byte(section)}, nil)
			want = append(want, fmt.Sprintf("%d %s %s=%s v%d", stored.Index, id, section, data, stored.Version))
		}
		for i := range f.Members {
			watch(len(f.Members) + i)
		}
		watching.Wait()
		for i := range seen {
			if !slices.Equal(seen[i], want) {
				t.Errorf("watcher %d saw\n%q, want\n%q", i, seen[i], want)
			}
		}
	})
}

func TestWatchRefuses(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := keepertest.Start(t, 1)
		m := f.Members[0]
		for name, test := range map[string]struct {
			role    string
			request api.WatchRequest
			want    api.Code
		}{
			"an unknown kind":             {api.RoleOperator, api.WatchRequest{Kinds: []string{"weather"}}, api.BadRequest},
			"a client's look at switches": {api.RoleClient, api.WatchRequest{Kinds: []string{api.WatchSwitch}}, api.Forbidden},
			"a future index":              {api.RoleClient, api.WatchRequest{After: 1 << 40}, api.Compacted},
		} {
			err := m.Client(t, test.role).Watch(keepertest.Within(t), test.request, func(api.WatchLine) error { return nil })
			keepertest.WantCode(t, name, err, test.want)
		}
	})
}

// forgetful knows nothing of before an index.
type forgetful struct {
	keeper.Store
	since uint64
}

func (s *forgetful) Changes(after uint64, into []*fsm.Changes) ([]*fsm.Changes, uint64, <-chan struct{}, error) {
	if after < s.since {
		return nil, 0, nil, api.ErrCompacted
	}
	return s.Store.Changes(after, into)
}

func TestWatchCompacted(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := keepertest.Start(t, 1, func(c *keeper.Config) { c.Store = &forgetful{Store: c.Store, since: 1 << 40} })
		err := f.Members[0].Client(t, api.RoleClient).Watch(keepertest.Within(t), api.WatchRequest{After: 1}, func(api.WatchLine) error {
			t.Error("it began")
			return nil
		})
		keepertest.WantCode(t, "an index that is gone", err, api.Compacted)
	})
}
