package remotewrite

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/klauspost/compress/snappy"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/cluster/keeper/monitor/history"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// scene is a queue that a test feeds, and a receiver that stores either all samples of a request or none.
// Like Prometheus, the receiver refuses a sample that is older than its series.
type scene struct {
	t      *testing.T
	sender *Sender

	mu       sync.Mutex
	changed  chan struct{}
	batches  []history.Batch
	saved    history.Cursor
	judge    func(number float64) (status int, text string) // 0 accepts
	requests int                                            // with samples
	stored   []float64
	newest   map[string]int64
}

func newScene(t *testing.T, judge func(float64) (int, string)) *scene {
	c := &scene{t: t, judge: judge, changed: make(chan struct{}), newest: map[string]int64{}}
	server := envtest.ServeHTTP(t, c)
	var err error
	c.sender, err = New(Config{URL: server.URL}, c, itemState(t), hclog.NewNullLogger())
	must(t, err)
	inMemory(c.sender)
	c.sender.maxReviewPause = firstPause
	return c
}

// lead begins a term.
func (c *scene) lead() (end func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	running.Go(func() { c.sender.Run(ctx) })
	c.t.Cleanup(running.Wait)
	return func() { cancel(); running.Wait() }
}

func (c *scene) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
	close(c.changed)
	c.changed = make(chan struct{})
}

// until returns false if ctx ends before the condition holds.
func (c *scene) until(ctx context.Context, condition func() bool) bool {
	for {
		c.mu.Lock()
		done, changed := condition(), c.changed
		c.mu.Unlock()
		if done {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-changed:
		}
	}
}

func (c *scene) await(what string, condition func() bool) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	if !c.until(ctx, condition) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.t.Fatalf("waited for %s: stored %v, saved %d", what, c.stored, c.saved)
	}
}

// expect waits until the receiver has exactly these numbers, and the cursor is saved after that many batches.
func (c *scene) expect(saved history.Cursor, numbers ...float64) {
	c.t.Helper()
	c.await(fmt.Sprint(numbers, " and cursor ", saved), func() bool {
		return c.saved == saved && slices.Equal(slices.Sorted(slices.Values(c.stored)), numbers)
	})
}

func (c *scene) awaitRequests(more int) {
	c.t.Helper()
	c.change(func() { more += c.requests })
	c.await("more requests", func() bool { return c.requests >= more })
}

// add queues a batch. The odd numbers are values of one item, and the even numbers of another. Higher numbers are younger.
func (c *scene) add(numbers ...int) {
	var batch history.Batch
	for _, n := range numbers {
		batch.Values = append(batch.Values, value([]uint64{ping, load}[n%2], 1000-n, fmt.Sprint(n)))
	}
	c.change(func() {
		batch.Next = history.Cursor(len(c.batches) + 1)
		c.batches = append(c.batches, batch)
	})
}

func (c *scene) Cursor(context.Context) (saved history.Cursor, _ error) {
	c.change(func() { saved = c.saved })
	return saved, nil
}

func (c *scene) SaveCursor(_ context.Context, at history.Cursor) error {
	c.change(func() { c.saved = at })
	return nil
}

func (c *scene) Next(ctx context.Context, after history.Cursor) (batch history.Batch, _ error) {
	if !c.until(ctx, func() bool { return int(after) < len(c.batches) }) {
		return batch, ctx.Err()
	}
	c.change(func() { batch = c.batches[after] })
	return batch, nil
}

// fields returns the contents of a message's fields, which must all be messages or strings.
func fields(message []byte) (contents [][]byte) {
	for len(message) > 0 {
		content, n := protowire.ConsumeBytes(message[1:])
		contents, message = append(contents, content), message[1+n:]
	}
	return contents
}

func (c *scene) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	packed, err := io.ReadAll(r.Body)
	if err != nil {
		return // the term has ended
	}
	request, err := snappy.Decode(nil, packed)
	if err != nil {
		c.t.Error(err)
	}
	c.change(func() {
		c.requests += min(len(request), 1)
		stored, newest := slices.Clone(c.stored), maps.Clone(c.newest)
		for _, series := range fields(request) {
			parts := fields(series)
			name, point := string(parts[0]), parts[len(parts)-1]
			bits, _ := protowire.ConsumeFixed64(point[1:])
			ms, _ := protowire.ConsumeVarint(point[10:])
			status, text := c.judge(math.Float64frombits(bits))
			if status == 0 && int64(ms) <= newest[name] {
				status, text = http.StatusBadRequest, "out of order sample"
			}
			if status != 0 {
				http.Error(w, text, status)
				return
			}
			stored, newest[name] = append(stored, math.Float64frombits(bits)), int64(ms)
		}
		c.stored, c.newest = stored, newest
	})
}

func refusing(status int, text string, bad ...float64) func(float64) (int, string) {
	return func(number float64) (int, string) {
		if slices.Contains(bad, number) {
			return status, text
		}
		return 0, ""
	}
}

func TestABadValueTakesNoOtherAlong(t *testing.T) {
	for _, answer := range []refusal{
		{400, "label value too long", 0}, {409, "conflict", 0}, {413, "", 0}, {422, "", 0}, {400, "too old sample", 0},
		{500, "too old sample", 0}, {500, "out of bounds", 0}, {500, "duplicate sample for timestamp", 0}, {500, "cannot index this", 0},
	} {
		t.Run(answer.Error(), func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				c := newScene(t, refusing(answer.status, answer.text, 1))
				c.lead()
				c.add(1, 2, 4, 6, 101)
				c.add(102, 103)
				c.expect(2, 2, 4, 6, 101, 102, 103)
			})
		})
	}
}

func TestAFailingSeriesWaitsAloneAndLosesNothing(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		c := newScene(t, refusing(500, "shard is down", 1, 3, 5))
		end := c.lead()
		c.add(0)
		c.add(1)
		c.add(2, 3)
		c.add(4, 5)
		c.expect(1, 0, 2, 4)
		c.awaitRequests(3 * overtakeAfter)
		if c.sender.arrived.Load() == nil {
			t.Error("the lag does not show the held series")
		}
		end()
		c.change(func() { c.judge = refusing(0, "") })
		c.lead()
		c.expect(4, 0, 1, 2, 3, 4, 5)
	})
}

func TestASeriesThatKeepsFailingIsDropped(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		c := newScene(t, refusing(500, "cannot index this", 1, 3, 5))
		c.sender.patience = time.Nanosecond
		c.lead()
		c.add(1, 2, 3, 5, 7)
		c.expect(1, 2, 7)
	})
}

// The receiver takes empty requests throughout, as Prometheus does with a full disk.
func TestAnOutageWithStatus500LosesNothing(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		c := newScene(t, func(float64) (int, string) { return 500, "no space left on device" })
		c.sender.patience = time.Nanosecond
		c.lead()
		c.add(1, 2, 3, 4)
		c.add(5, 6)
		c.awaitRequests(4 * overtakeAfter)
		c.expect(0)
		c.change(func() { c.judge = refusing(0, "") })
		c.expect(2, 1, 2, 3, 4, 5, 6)
	})
}

func TestAnOutdatedBacklogLosesOnlyTheOldValues(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		c := newScene(t, func(number float64) (int, string) {
			if number < 77 {
				return 400, "out of bounds"
			}
			return 0, ""
		})
		c.lead()
		var backlog []int
		for n := range 80 {
			backlog = append(backlog, n)
		}
		c.add(backlog...)
		c.expect(1, 77, 78, 79)
	})
}
