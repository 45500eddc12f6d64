package bench

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// news tells watchers of every put.
type news struct {
	store
	watchers []chan []byte
}

func (n *news) dial(context.Context) (Conn, error) { return &newsConn{storeConn{&n.store}, n}, nil }

type newsConn struct {
	storeConn
	news *news
}

func (c *newsConn) Put(key, value []byte) error {
	if err := c.storeConn.Put(key, value); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range c.news.watchers {
		w <- append([]byte(nil), value...)
	}
	return nil
}

func (n *news) follow(ctx context.Context, begun func(), each func([]byte)) error {
	events := make(chan []byte, 1000)
	n.mu.Lock()
	n.watchers = append(n.watchers, events)
	n.mu.Unlock()
	begun()
	for {
		select {
		case value := <-events:
			each(value)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func TestWatch(t *testing.T) { synctest.Test(t, testWatch) }

func testWatch(t *testing.T) {
	n := &news{store: store{values: make(map[string]int)}}
	w := &Watch{Dial: n.dial, Follow: n.follow, Clients: 5, Size: 20, Keys: 3, Rate: 200, Warmup: 50 * time.Millisecond, Duration: 200 * time.Millisecond}
	r, err := w.Run(t.Context(), func(Progress) {})
	if err != nil {
		t.Fatal(err)
	}
	// Each event counts at each watcher, and none comes more often than it was asked for.
	if r.Watch == nil || r.Watch.Count == 0 || r.Watch.Count%5 != 0 || r.Watch.Count > 5*41 || r.Put != nil || r.Get != nil || len(r.Errors) > 0 || r.Watch.P50MS < 0.1 {
		t.Errorf("%+v, watch %+v", r, r.Watch)
	}
}

func TestWatchThatFails(t *testing.T) {
	refused := errors.New("no watch here")
	n := &news{store: store{values: make(map[string]int)}}
	var once sync.Once
	w := &Watch{Dial: n.dial, Clients: 100, Size: 20, Keys: 3, Rate: 100, Duration: time.Second,
		Follow: func(ctx context.Context, begun func(), each func([]byte)) (err error) {
			once.Do(func() { err = refused })
			if err != nil {
				return err
			}
			return n.follow(ctx, begun, each)
		}}
	if _, err := w.Run(t.Context(), nil); !errors.Is(err, refused) {
		t.Errorf("%v", err)
	}
	w.Size = MinWatched - 1
	if _, err := w.Run(t.Context(), nil); err == nil || errors.Is(err, refused) {
		t.Errorf("too small a value: %v", err)
	}
}

func TestMissingEventsAreErrors(t *testing.T) {
	r := new(watchRun)
	r.arrived.Store(7)
	for _, want := range []int64{7, 9} {
		if err := r.awaitLastEvents(t.Context(), want, 20*time.Millisecond); err != nil {
			t.Fatal(err)
		}
	}
	if got := r.errors.all(); len(got) != 1 || got[kindMissing] != 2 {
		t.Errorf("7 of 9 arrived: %v", got)
	}
}
