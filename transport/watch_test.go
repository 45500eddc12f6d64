package transport

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// watched are fake keepers that each serve every index, a watch at a time, as f says.
func watched(t *testing.T, n int, f func(ctx context.Context, after uint64, say func(api.WatchLine) error) error) []string {
	t.Helper()
	var endpoints []string
	for range n {
		l := listen(t)
		s, err := NewServer(ServerConfig{
			Hello: func(_ context.Context, p wire.Principal, _ *wire.Request) (wire.Principal, *wire.Response, error) {
				return p, nil, nil
			},
			Invoker: wire.Config{Handler: wire.Handlers{api.Watch: func(_ context.Context, req *wire.Request) (*wire.Response, error) {
				var r api.WatchRequest
				if err := json.Unmarshal(req.Body, &r); err != nil {
					return nil, err
				}
				return &wire.Response{Stream: func(ctx context.Context, to *wire.Sink) error {
					return f(ctx, r.After, func(line api.WatchLine) error {
						text, err := json.Marshal(line)
						if err != nil {
							return err
						}
						return to.Send(append(text, '\n'))
					})
				}}, nil
			}}.Serve},
		})
		if err != nil {
			t.Fatal(err)
		}
		background(t, func(ctx context.Context) error { return s.Serve(ctx, l) })
		endpoints = append(endpoints, l.Addr().String())
	}
	return endpoints
}

func watchClient(t *testing.T, cfg ClientConfig) *Client {
	t.Helper()
	cfg.Hello, cfg.BackoffMin, cfg.BackoffMax = api.HelloRequest{Role: api.RoleClient, ID: "c"}, time.Millisecond, 5*time.Millisecond
	c, err := NewClient(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// TestWatchResumes loses the watch again and again, in all ways; each index still
// comes once.
func TestWatchResumes(t *testing.T) {
	const last = 500
	endpoints := watched(t, 3, func(ctx context.Context, after uint64, say func(api.WatchLine) error) error {
		if err := say(api.WatchLine{Index: after, Begin: &api.WatchBegin{Epoch: 7}}); err != nil {
			return err
		}
		for i := after + 1; ; i++ {
			if err := say(api.WatchLine{Index: i, Events: []api.WatchEvent{{Kind: api.WatchSection}}}); err != nil {
				return err
			}
			switch draw.IntN(20) {
			case 0:
				return api.Errorf(api.NotReady, "no leader")
			case 1:
				return nil
			case 2:
				wire.FromContext(ctx).Stop(nil)
			}
		}
	})
	c := watchClient(t, ClientConfig{Endpoints: endpoints, Invoker: wire.Config{MaxUnread: 1000}})
	want, enough := uint64(11), errors.New("enough")
	err := c.Watch(t.Context(), api.WatchRequest{After: 10}, func(line api.WatchLine) error {
		if line.Begin != nil {
			if line.Index != want-1 {
				t.Errorf("taken up after %d, want %d", line.Index, want-1)
			}
			return nil
		}
		if line.Index != want {
			return fmt.Errorf("%d came, want %d", line.Index, want)
		}
		if want++; want > last {
			return enough
		}
		return nil
	})
	if !errors.Is(err, enough) {
		t.Error(err)
	}
}

func TestWatchEnds(t *testing.T) {
	for name, test := range map[string]struct {
		lines []api.WatchLine // the second attempt gets the second of them
		end   error
		want  error
	}{
		"what came after the index is gone": {nil, api.Errorf(api.Compacted, "gone"), api.ErrCompacted},
		"a restored cluster":                {[]api.WatchLine{{Index: 5, Begin: &api.WatchBegin{Epoch: 1}}, {Index: 5, Begin: &api.WatchBegin{Epoch: 2}}}, nil, api.ErrCompacted},
		"an index that came before":         {[]api.WatchLine{{Index: 5, Begin: &api.WatchBegin{}}, {Index: 5}}, nil, &api.Error{Code: api.DataRead}},
	} {
		said := 0
		endpoints := watched(t, 1, func(_ context.Context, _ uint64, say func(api.WatchLine) error) error {
			if said < len(test.lines) {
				said++
				return say(test.lines[said-1])
			}
			return test.end
		})
		err := watchClient(t, ClientConfig{Endpoints: endpoints}).Watch(t.Context(), api.WatchRequest{After: 5}, func(api.WatchLine) error { return nil })
		if !errors.Is(err, test.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestWatchWithoutKeepers(t *testing.T) {
	l := listen(t)
	l.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	err := watchClient(t, ClientConfig{Endpoints: []string{l.Addr().String()}}).Watch(ctx, api.WatchRequest{}, nil)
	if !errors.Is(err, ErrNoKeeper) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("%v", err)
	}
}
