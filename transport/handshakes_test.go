package transport

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
)

func TestHandshakesTakeTurnsBySource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h handshakes
		crowd, other := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
		for range handshakesAtOnce {
			if err := h.take(t.Context(), crowd); err != nil {
				t.Fatal(err)
			}
		}
		ctx, giveUp := context.WithCancel(t.Context())
		served := make(chan string, 2)
		for _, name := range []string{"older", "newer"} {
			go func() {
				if h.take(ctx, crowd) == nil {
					served <- name
				}
			}()
			synctest.Wait()
		}
		if err := h.take(t.Context(), other); err != nil || len(served) > 0 {
			t.Errorf("another source: %v; %d of the crowd went beyond the limit", err, len(served))
		}
		h.pass(other)
		h.pass(crowd)
		if first := <-served; first != "newer" {
			t.Errorf("the %s caller went first", first)
		}
		giveUp()
		synctest.Wait()
		for range handshakesAtOnce {
			h.pass(crowd)
		}
		if len(served) > 0 || len(h.sources) > 0 {
			t.Errorf("%d turns went to a caller that had left, and %d sources remain", len(served), len(h.sources))
		}
	})
}
